package ocf

import (
	"os"
	"regexp"
)

// pacemakerCall matches a line of an agent that is no comment, and names a tool of Pacemaker, a library function that runs one, or a
// variable of its notifications.
var pacemakerCall = regexp.MustCompile(`(?m)^[^#\n]*?(\bcrm_(?:attribute|master|mon|node|resource)\b|\battrd_updater\b|\bocf_promotion_score\b|CRM_meta_notify)`)

// PacemakerPart returns a part of Pacemaker that the text of a program uses; empty: none, or the program cannot be read. With roles
// an agent learns from these whom to follow, and says by them whether its replica may be promoted.
func PacemakerPart(program string) string {
	text, _ := os.ReadFile(program) //nolint:gosec // the operator names the agent; one that cannot be read cannot be run either
	if found := pacemakerCall.FindSubmatch(text); found != nil {
		return string(found[1])
	}
	return ""
}
