package member

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/daemon/background"
	"github.com/solovip/solovip/daemon/mesh"
)

// This file watches the file with the mesh's encryption key.

// meshKeyEvery is how often the key file is read.
const meshKeyEvery = 2 * time.Second

// MeshKey passes changes of the key file on to a running mesh, so that the key can be changed without a restart: see mesh.Keys.
type MeshKey struct {
	file atomic.Pointer[string] // nil if the mesh has no key
}

// Use takes the path of the key file from the cluster block. It is called at the start and after each reload.
func (k *MeshKey) Use(c *config.Cluster) {
	if c == nil || c.Insecure {
		k.file.Store(nil)
		return
	}
	k.file.Store(&c.KeyFile)
}

// Watch reads the file regularly until ctx ends. If the file is unusable, the mesh keeps its current keys.
func (k *MeshKey) Watch(ctx context.Context, m *mesh.Mesh, log *slog.Logger) {
	used, logged := "", ""
	background.Every(ctx, meshKeyEvery, func() {
		if file := k.file.Load(); file != nil {
			keys, err := mesh.LoadKeys(*file)
			if now := keys.Fingerprint(); err == nil && now != used {
				if err = m.Use(keys); err == nil {
					used = now
					log.Debug("mesh keys", "fingerprint", now)
				}
			}
			why := ""
			if err != nil {
				why = err.Error()
			}
			if why != "" && why != logged {
				log.Warn("the mesh key file cannot be used. The mesh keeps using the key in memory, "+
					"but the file must be repaired before solovip is restarted", "err", err)
			}
			logged = why
		}
	})
}
