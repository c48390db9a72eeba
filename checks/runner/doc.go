// Package runner runs checks. It carries out the attempts that package checks requests, using package checks/probe,
// and passes the results to package lvs. One goroutine owns the scheduler, and makes the attempts of TCP_CHECK and plain
// HTTP_GET with a [probe.Poller]. Every other attempt has a goroutine of its own.
//
// Network attempts and scripts have separate queues, each with a limit on how many run at once. So a slow check does
// not delay the others, and scripts do not delay network checks. Each attempt ends at its checker's timeout.
//
// The package decides nothing about servers and keeps no history. A reader of the results gets all that are
// available, with only the latest result of each check.
//
// Start reading at [Runner.Run]:
//
//	r, err := runner.New(runner.Config{Log: log})
//	go r.Run(ctx)
//	r.Add(id, checker)                         // lvs.StartCheck
//	results := <-r.Results()                   // b.Step(now, lvs.Checked{Results: results})
//	r.Remove(id)                               // lvs.StopCheck
package runner
