package s3store

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/solovip/solovip/internal/async/wait"
	"github.com/solovip/solovip/witness/bucket"
)

// Habits are what a store does beside keeping conditions.
type Habits struct {
	Write    time.Duration // the quickest of some writes
	Versions bool          // the bucket keeps each version of an object
}

// Measure finds the habits, with an object that has the tester's name. It ends with the first write that is quick enough for a node.
func (s *Store) Measure(ctx context.Context, tester string) (found Habits, err error) {
	const writes = 3
	ctx, cancel := context.WithTimeout(ctx, raceWithin)
	defer cancel()
	name := "test-" + tester
	defer func() { _ = s.remove(ctx, name) }() // one that is left does no harm
	for try := 0; try < writes && (try == 0 || found.Write > bucket.Slow && wait.Pause(ctx, bucket.WriteEvery)); try++ {
		err := patiently(ctx, func() error {
			began := time.Now()
			info, err := s.put(ctx, name, []byte(rand.Text()), minio.PutObjectOptions{})
			if err != nil {
				return explain(err)
			}
			if took := time.Since(began); try == 0 || took < found.Write {
				found = Habits{took, info.VersionID != "" && info.VersionID != "null"}
			}
			return nil
		})
		if err != nil {
			return found, err
		}
	}
	return found, nil
}
