package stories_test

import (
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"

	"github.com/solovip/solovip/arbiter"
	"github.com/solovip/solovip/lab/cluster"
)

// In a live upgrade the new program replaces the gate's tables. If it armed the VIP only in a later transaction, the kernel would drop the
// clients' packets in between. A client notices a gap of some milliseconds only by chance, so this test reads the kernel's transactions.
func TestLiveUpgradeKeepsTheGateOpen(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, mode arbiter.Mode) {
		c := cluster.New(t, cluster.Config{Mode: mode})
		c.Start()
		transactions := watchNftables(t, c.N1)
		c.N1.Must("node", "--take-over")
		changes := awaitNewTables(t, transactions)
		if !slices.ContainsFunc(changes, armsTheVIP) {
			t.Errorf("n1 has replaced the gate's tables without arming the VIP. Its log:\n%s", c.N1.Log())
		}
	})
}

// watchNftables reports each nftables transaction on a host until the test ends.
func watchNftables(t *testing.T, host *cluster.Host) <-chan *nftables.MonitorEvents {
	t.Helper()
	namespace, err := os.Open(host.NamespacePath())
	if err != nil {
		t.Fatal(err)
	}
	defer namespace.Close()
	conn, err := nftables.New(nftables.WithNetNSFd(int(namespace.Fd())), nftables.WithSockOptions(withLargeReadBuffer))
	if err != nil {
		t.Fatal(err)
	}
	monitor := nftables.NewMonitor(nftables.WithMonitorEventBuffer(1000))
	transactions, err := conn.AddGenerationalMonitor(monitor)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = monitor.Close() }) // the test has read all that it needs
	return transactions
}

// withLargeReadBuffer makes room for the hundreds of events that the kernel sends at once when the tables are replaced.
func withLargeReadBuffer(conn *netlink.Conn) error { return conn.SetReadBuffer(4 << 20) }

// awaitNewTables returns the changes of the next transaction that creates the gate's tables.
func awaitNewTables(t *testing.T, transactions <-chan *nftables.MonitorEvents) []*nftables.MonitorEvent {
	t.Helper()
	createsTable := func(change *nftables.MonitorEvent) bool {
		table, isTable := change.Data.(*nftables.Table)
		return isTable && change.Type == nftables.MonitorEventTypeNewTable && table.Name == "solovip"
	}
	for limit := time.After(time.Minute); ; {
		select {
		case transaction := <-transactions:
			if transaction.GeneratedBy.Error != nil {
				t.Fatalf("cannot follow the changes of nftables: %v", transaction.GeneratedBy.Error)
			}
			if slices.ContainsFunc(transaction.Changes, createsTable) {
				return transaction.Changes
			}
		case <-limit:
			t.Fatal("the new program has not replaced the gate's tables")
		}
	}
}

// armsTheVIP reports whether a change adds the VIP to a set with a timeout. The gate gives no other elements a timeout.
func armsTheVIP(change *nftables.MonitorEvent) bool {
	elements, _ := change.Data.([]nftables.SetElement) // other changes have no elements
	return change.Type == nftables.MonitorEventTypeNewSetElem && slices.ContainsFunc(elements, func(e nftables.SetElement) bool {
		return e.Timeout > 0 && slices.Equal(e.Key, netip.MustParseAddr(cluster.VIP).AsSlice())
	})
}
