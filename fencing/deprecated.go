package fencing

import (
	"time"

	"github.com/solovip/solovip/arbiter"
)

// Look moves the shot on to the instant now, and returns whether the node is verified to be switched off.
//
// Deprecated: Keep the result of [Shot.At], and call [Shot.Off] on it.
func (s *Shot) Look(now, heard time.Time) arbiter.Tri {
	*s = s.At(now, heard)
	return s.Off()
}
