// Package trial makes each check of a configuration once, and holds the verdicts against the kernel's IPVS table. So an operator
// sees before a swap which real servers solovip would take out of the pool that keepalived keeps.
//
// It changes nothing: it does not load the module ip_vs, creates no track_file and runs no notify script. It does run the programs of
// MISC_CHECK. It does not retry, so a server that fails now and then may fail here.
//
//	report := trial.Run(ctx, cfg)
//	fmt.Print(report.Table(), report.Summary())
//	if len(report.Dropped().Pools) > 0 { ask }
//
// Start reading at [Run].
package trial
