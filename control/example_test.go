package control_test

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/status"
)

// A client asks a daemon who holds each VIP, and moves one. On a real host the run directory is /run/solovip.
func Example() {
	runDir, stop := startExampleDaemon()
	defer stop()

	ctx := context.Background()
	client, err := control.Dial(runDir)
	if err != nil {
		panic(err)
	}
	snapshot, err := client.Snapshot(ctx)
	if err != nil {
		panic(err)
	}
	fmt.Println("the cluster is", snapshot.Verdict)
	for _, claim := range snapshot.Claims {
		fmt.Println(claim.Holder, "holds", claim.Name)
	}
	answer, err := client.Handover(ctx, "VI_1", "lb02")
	if err != nil {
		panic(err)
	}
	fmt.Println(answer)
	// Output:
	// the cluster is ok
	// lb01 holds VI_1
	// handing VI_1 over to lb02
}

// startExampleDaemon serves fixed answers in a new run directory.
func startExampleDaemon() (runDir string, stop func()) {
	runDir, err := os.MkdirTemp("", "solovip")
	if err != nil {
		panic(err)
	}
	listener, err := control.Listen(runDir)
	if err != nil {
		panic(err)
	}
	server := control.Server{
		Snapshot: func() status.Snapshot {
			return status.Snapshot{Node: "lb01", Claims: []status.Claim{{Name: "VI_1", Holder: "lb01"}}}
		},
		Handover: func(_ context.Context, claim, to string) (string, error) {
			return "handing " + claim + " over to " + to, nil
		},
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error)
	go func() { served <- server.Serve(ctx, listener) }()
	return runDir, func() {
		cancel()
		if err := errors.Join(<-served, os.RemoveAll(runDir)); err != nil {
			panic(err)
		}
	}
}
