// Package durable replaces files so that a crash, even of the kernel, leaves either the old file or the new one,
// never a mixture.
//
// It does not know what the files contain. Start reading at [WriteFile]. A [Twin] needs no free block.
package durable
