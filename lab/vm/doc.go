// Package vm runs programs in a small virtual machine with its own kernel. It is for tests that need something
// which this host's kernel does not have, or must not be given: IPVS, a hardware watchdog that really resets,
// modules.
//
// A [Machine] says what is in the machine and what runs there. [Machine.Run] builds an initramfs, boots
// Debian's kernel in qemu, and returns what the command printed and how the machine ended. The boot takes some
// seconds, because the processor is emulated. In return it needs no KVM, no root and no network. Package vmtest
// runs ordinary Go tests inside.
//
// The machine has its own time. It advances with the instructions that are executed, and jumps while there are
// none. So a test is as reliable on a busy host as on an idle one, and waiting inside takes no time outside.
// Measure durations inside the machine.
//
// A machine that is Live has this host's time instead, and network cards that lead to other hosts. [Machine.Start]
// returns while it runs, so that it can be paused.
//
// The machine has no disk, and by default no network card: a test builds its own network from namespaces. It has proc, sys,
// dev, cgroup2, a shell with busybox's applets, and the requested modules with their dependencies. The kernel
// loads further modules on demand if [Machine.Spare] names them.
//
// The kernel comes from the Debian package of the release that runs on this host. kernel.sh, which `make deps`
// runs, downloads it into the user's cache directory. `make search` also downloads those for [Machine.Oldest] and
// [Machine.ARM64].
//
// Start reading at [Machine].
package vm
