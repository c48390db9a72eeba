// Package trial runs each health check of the virtual servers once, and compares the results with the kernel's IPVS table. Before replacing
// keepalived, an operator can thus see which real servers solovip would take out of service although keepalived uses them.
//
// The package changes nothing: it does not load the module ip_vs, creates no track_file and runs no notify script. It does run the programs
// of MISC_CHECK. It does not retry, so a server that only fails now and then may be reported as down.
//
//	report := trial.Run(ctx, cfg)
//	fmt.Print(report.Table(), report.Summary())
//	if len(report.Dropped().Pools) > 0 { /* ask the operator */ }
//
// Start reading at [Run].
package trial
