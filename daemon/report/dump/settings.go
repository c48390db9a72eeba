package dump

import (
	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/config/reading"
)

// settingsJSON has the keys of the JSON file that follow from the configuration alone. keepalived writes some switches as 0 or 1.
type settingsJSON struct {
	NoTrackPrimary     int     `json:"dont_track_primary"`
	SkipAddresses      int     `json:"skip_check_adv_addr"`
	Strict             int     `json:"strict_mode"`
	VirtualInterface   string  `json:"vmac_ifname"`
	GARPRefreshRepeat  int     `json:"garp_refresh_rep"`
	GARPLowerDelay     int     `json:"garp_lower_prio_delay"`
	GARPLowerRepeat    int     `json:"garp_lower_prio_rep"`
	LowerSilent        int     `json:"lower_prio_no_advert"`
	HigherAnswer       int     `json:"higher_prio_send_advert"`
	PromoteSecondaries bool    `json:"promote_secondaries"`
	MasterAdvertInt    float64 `json:"master_adver_int"`
	Accept             int     `json:"accept"`
	NotifyDeleted      bool    `json:"notify_deleted"`
	AuthType           int     `json:"auth_type"`
	AuthData           string  `json:"auth_data,omitempty"`
	Backup             string  `json:"script_backup,omitempty"`
	Master             string  `json:"script_master,omitempty"`
	Fault              string  `json:"script_fault,omitempty"`
	Stop               string  `json:"script_stop,omitempty"`
	Any                string  `json:"script,omitempty"`
	Lower              string  `json:"script_master_rx_lower_pri,omitempty"`
}

func settingsOf(c config.Instance) settingsJSON {
	n := c.Notify
	s := settingsJSON{
		NoTrackPrimary: bit(c.NoTrackLink), SkipAddresses: bit(c.SkipAddrs), Strict: bit(c.Strict), VirtualInterface: virtualInterface(c),
		GARPRefreshRepeat: c.GARP.RefreshRepeat, GARPLowerDelay: int(c.GARP.LowerPrioDelay.Seconds()), GARPLowerRepeat: c.GARP.LowerPrioRepeat,
		LowerSilent: bit(c.Conduct.LowerSilent), HigherAnswer: bit(c.Conduct.HigherAnswer), PromoteSecondaries: true,
		MasterAdvertInt: c.AdvertInt.Seconds(), Accept: bit(!c.NoAccept), NotifyDeleted: n.TellsDeleted,
		Backup: program(n.Backup), Master: program(n.Master), Fault: program(n.Fault), Stop: program(n.Stop), Any: program(n.Any), Lower: program(n.Lower),
	}
	if c.AuthPass != "" {
		s.AuthType, s.AuthData = 1+bit(c.AuthAH), "********"
	}
	return s
}

func bit(on bool) int {
	if on {
		return 1
	}
	return 0
}

// program returns a command as keepalived quotes it, without its arguments: any of them may be a password.
func program(c reading.Command) string {
	if len(c.Args) == 0 {
		return ""
	}
	return "'" + c.Args[0] + "'"
}

// virtualInterface returns the interface of use_vmac; empty: there is none.
func virtualInterface(c config.Instance) string {
	for _, l := range c.Links {
		if l.Base == c.Interface {
			return l.Name
		}
	}
	return ""
}
