// Package rehearsal tests what a takeover would need of this host, while nothing is wrong: its gate, its guarded units, and the links of
// its virtual addresses. It changes nothing, and the loop waits for none of it. Package node judges the results.
package rehearsal
