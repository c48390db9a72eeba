package probe

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/solovip/solovip/health/healthcheck"
)

func TestAskNamesTheErrorAndQuotesNothing(t *testing.T) {
	site := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case password != "p" || r.Host != "a.example":
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/sick", http.StatusFound)
		case r.URL.Path == "/sick":
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/dead":
			w.WriteHeader(http.StatusBadGateway)
		case r.URL.Path == "/full":
			conn, _, _ := http.NewResponseController(w).Hijack()
			_ = conn.Close()
		case r.URL.Path == "/echo":
			conn, _, _ := http.NewResponseController(w).Hijack()
			_, _ = io.WriteString(conn, r.RequestURI+"\r\n\r\n")
			_ = conn.Close()
		}
	})
	plain, secure, closed := httptest.NewServer(site), httptest.NewTLSServer(site), httptest.NewServer(site)
	defer plain.Close()
	defer secure.Close()
	closed.Close()
	for _, c := range []struct {
		server   *httptest.Server
		protocol healthcheck.Protocol
		path     string
		cause    healthcheck.Cause
		detail   string
	}{
		{plain, healthcheck.HTTP, "/", 0, ""},
		{secure, healthcheck.HTTPS, "/", 0, ""},
		{plain, healthcheck.TCP, "", 0, ""},
		{plain, healthcheck.HTTP, "/moved", 0, ""},
		{plain, healthcheck.HTTP, "/sick", healthcheck.WrongAnswer, "status 503"},
		{plain, healthcheck.HTTP, "/dead", healthcheck.WrongAnswer, "status 502"},
		{plain, healthcheck.HTTP, "/full", healthcheck.WrongAnswer, errClosed.Error()},
		{plain, healthcheck.HTTP, "/echo", healthcheck.WrongAnswer, "no valid http answer"},
		{plain, healthcheck.HTTPS, "/", healthcheck.WrongAnswer, "no valid https answer"},
		{closed, healthcheck.HTTP, "/", healthcheck.Refused, "connection refused"},
		{closed, healthcheck.TCP, "", healthcheck.Refused, "connection refused"},
	} {
		e := healthcheck.Endpoint{
			Protocol: c.protocol, Address: netip.MustParseAddrPort(c.server.Listener.Addr().String()),
			Request: c.path + "?x=hunter2", Host: "a.example", Authorization: "Basic dTpw", FirstStatus: 200, LastStatus: 399,
		}
		status := map[string]int{"/sick": 503, "/dead": 502}[c.path]
		busy := status != 0 || c.path == "/full"
		if got := Ask(t.Context(), e); got != (healthcheck.Failure{Cause: c.cause, Detail: c.detail, Status: status, Busy: busy}) {
			t.Errorf("%s %s: %+v, want %q", c.protocol, c.path, got, c.detail)
		}
		expired, cancel := context.WithTimeout(t.Context(), 0)
		if got := Ask(expired, e); got.Cause != healthcheck.Unanswered {
			t.Errorf("%s %s without time: %+v", c.protocol, c.path, got)
		}
		cancel()
	}
}
