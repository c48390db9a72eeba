package config_test

import (
	"fmt"
	"os"
	"testing/fstest"

	"github.com/solovip/solovip/config"
)

// Load fills in the defaults, and reports a mistake with its place and remedy. Here the misspelt priority stays at its default.
func Example() {
	const text = `vrrp_instance VI_1 {
    interface eth0
    virtual_router_id 51
    priorty 150
    virtual_ipaddress {
        192.0.2.100/24
    }
}
`
	// Without FS, Load reads the files of this host.
	files := fstest.MapFS{"etc/solovip/solovip.conf": {Data: []byte(text)}}
	cfg, report := config.Load("/etc/solovip/solovip.conf", config.Options{FS: files})
	if err := report.Render(os.Stdout); err != nil {
		fmt.Println(err)
	}
	if report.HasErrors() {
		return
	}
	for _, instance := range cfg.Instances {
		fmt.Printf("%s: priority %d, an advert every %v\n", instance.Name, instance.Priority, instance.AdvertInt)
	}
	// Output:
	// /etc/solovip/solovip.conf:4:5: warning: unknown keyword "priorty" in vrrp_instance: keepalived ignores it
	//       priorty 150
	//       ^^^^^^^
	//   remedy: did you mean "priority"?
	// VI_1: priority 100, an advert every 1s
}
