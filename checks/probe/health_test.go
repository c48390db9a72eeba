package probe

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/health/healthcheck"
)

func TestOnlyTheTimeoutOfACommandLooksLikeLoad(t *testing.T) {
	for command, want := range map[string]healthcheck.Failure{
		"/bin/true":          {},
		"/bin/false hunter2": {Cause: healthcheck.Refused, Detail: "exit status 1"},
		"/no/such/program":   {Cause: healthcheck.Refused, Detail: "the check command cannot be started"},
		"/bin/sleep 600":     {Cause: healthcheck.Unanswered, Detail: "no answer in time", Busy: true},
	} {
		check := healthcheck.Check{Endpoint: healthcheck.Command(strings.Fields(command)), Timeout: time.Minute}
		if want.Cause == healthcheck.Unanswered {
			check.Timeout = 100 * time.Millisecond
		}
		if got := Health(t.Context(), healthcheck.Run{Check: check}).Failure; got != want {
			t.Errorf("%s: %+v, want %+v", command, got, want)
		}
	}
}

func TestARedirectGivesTheLineToWrite(t *testing.T) {
	const unknown = "followed by the URL of a page that the server serves without a redirect"
	e := healthcheck.Endpoint{Shown: "http://127.0.0.1:8000/", FirstStatus: 200, LastStatus: 399}
	for location, want := range map[string]string{
		"https://127.0.0.1/":                    "https://127.0.0.1/",
		"https://me:hunter2@a.example:8443/app": "https://127.0.0.1:8443/app virtualhost a.example",
		"/login?token=hunter2":                  "http://127.0.0.1:8000/login",
		"/0123456789abcdef0123456789abcdef":     unknown,
		"/a%1b[2J":                              unknown,
		"mailto:a@example.com":                  unknown,
		"":                                      unknown,
	} {
		page := Page{Status: http.StatusFound, Header: http.Header{"Location": {location}}}
		if got := redirectOf(page, e); !strings.Contains(got, "health "+want+";") {
			t.Errorf("%q: %s", location, got)
		}
	}
	e.FirstStatus = http.StatusFound
	if got := redirectOf(Page{Status: http.StatusFound}, e); got != "" {
		t.Errorf("a redirect that the line accepts: %s", got)
	}
}
