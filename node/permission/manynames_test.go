package permission_test

import (
	"fmt"
	"testing"
)

// Rule S10: tokens are kept for a limited number of names that are not configured. A configured claim always learns its tokens.
func TestAClaimLearnsItsTokensBeyondTheLimitOfNames(t *testing.T) {
	r := quorumPair.start(t)
	for i := range 5000 {
		r.Learn(fmt.Sprint("former", i), 1)
	}
	db := r.Begin("db")
	r.Learn("db", 50)
	want(r, "the known token", db.Known(), 50)
}
