package gate

import (
	"testing"

	"github.com/solovip/solovip/internal/testing/load"
	"github.com/solovip/solovip/lab/vm"
	"github.com/solovip/solovip/lab/vmtest"
)

// All tests that need no machine of their own also pass on Linux 5.10.
func TestOnTheOldestKernel(t *testing.T) {
	load.SearchOnly(t, load.Emulator)
	load.Take(t, load.Emulator)
	vmtest.Again(t, vm.Machine{
		Oldest: true, Fast: true, Programs: []string{"nft", "sysctl", "bash", "ip", "nsenter", "unshare"},
		Env:     []string{load.GuestEnv + "=oldest"},
		Modules: []string{"nf_tables", "veth", "bridge", "br_netfilter", "macvlan", "xfrm_user"},
		Spare: []string{ // for the rules of others
			"nft_counter", "nft_ct", "nft_chain_nat", "nft_nat", "nft_masq", "nft_fib_inet", "nft_reject_inet", "nft_limit", "nft_log",
			"nf_log_ipv4", "nf_log_ipv6",
		},
	}, "-test.skip=^TestVM|^TestOnTheOldestKernel$|^TestTablesOfTheNewestRelease$")
}
