package syntax

// slab hands out the many small parts of a tree from few allocations. A part keeps its whole allocation alive.
type slab[T any] struct{ free []T }

// slabSize is the number of parts in one allocation.
const slabSize = 128

// take returns n zero parts, with no spare capacity.
func (s *slab[T]) take(n int) []T {
	if len(s.free) < n {
		s.free = make([]T, max(n, slabSize))
	}
	parts := s.free[:n:n]
	s.free = s.free[n:]
	return parts
}
