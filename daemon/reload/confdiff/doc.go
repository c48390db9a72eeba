// Package confdiff describes the differences between two configurations in short lines for the operator. [Changes] compares two versions of
// one node's file, and [Outline.Differences] compares the configurations of two nodes.
//
// A claim is a resource group: VIPs and services that move together.
//
// The lines never contain a secret, because a value is shown only if its keyword is listed as harmless. The package reads no files.
package confdiff
