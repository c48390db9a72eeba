package mesh

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// lb01 hears nothing, so lb02 soon rejects its packets. They are not lost, and must leave no gap in the numbers that lb02 sees.
func TestRejectedPacketsUseUpNoNumber(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.boot(t, "lb01", "lb02")
		lb01 := l.hosts["lb01"]
		lb02 := l.hosts["lb02"]
		next := func() uint64 { return lb01.do(t, order{NextTo: "lb02"}).Next }
		rejected := func() uint64 { return lb02.do(t, order{Counts: true}).Counts.Unproven }
		awaitRejections := func() {
			before := rejected()
			await.That(t, "lb02 rejects ten more of lb01's packets", func() bool { return await.Seen(t, rejected()) >= before+10 })
		}

		lb01.cut(t, lb02, false)
		awaitRejections()
		first := next()
		awaitRejections()
		if last := next(); last != first {
			t.Errorf("the numbers went from %d to %d while lb02 rejected the packets", first, last)
		}

		lb01.heal(t)
		await.That(t, "lb01 numbers its packets again", func() bool { return await.Seen(t, next()) > first })
	})
}
