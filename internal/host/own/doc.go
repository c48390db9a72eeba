// Package own applies the configuration's settings for the daemon's own processes: network namespace, scheduling,
// and memory locking. It also keeps down their memory: see [Thrift] and [SpareMemory]. [KeepCode] locks their code.
//
// Linux keeps most of these settings per thread. So [Network.Enter] executes the program again, [Favour.Apply]
// changes all threads, and [Start] starts other programs without these settings.
package own
