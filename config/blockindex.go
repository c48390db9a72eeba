package config

// blockIndex finds blocks by their name, for each keyword that begins a block. Searching a list instead would make the cost of
// reading a file grow with the square of the number of its scripts or guards.
type blockIndex map[string]*namedBlocks

// namedBlocks has the blocks of one keyword, in the order in which they were added.
type namedBlocks struct {
	names  []string
	places []Pos
	first  map[string]int // the index of the first block with each name
}

func (all *blockIndex) of(keyword string) *namedBlocks {
	if *all == nil {
		*all = blockIndex{}
	}
	if (*all)[keyword] == nil {
		(*all)[keyword] = &namedBlocks{first: map[string]int{}}
	}
	return (*all)[keyword]
}

func (b *namedBlocks) add(name string, at Pos) {
	if b.index(name) < 0 {
		b.first[name] = len(b.names)
	}
	b.names = append(b.names, name)
	b.places = append(b.places, at)
}

// index returns the index of the first block with this name, or -1 if there is none.
func (b *namedBlocks) index(name string) int {
	if i, found := b.first[name]; found {
		return i
	}
	return -1
}
