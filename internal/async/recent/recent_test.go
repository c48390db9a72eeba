package recent_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/solovip/solovip/internal/async/recent"
	"github.com/solovip/solovip/internal/testing/await"
	"github.com/solovip/solovip/internal/testing/nameserver"
)

func TestSlowReadingIsNotAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := make(chan int, 1)
		v := recent.New(func() (int, error) {
			if n := <-next; n > 0 {
				return n, nil
			}
			return 0, syscall.ENOENT
		})
		gets := func(when string, want int, wantErr error) {
			t.Helper()
			if got, err := v.Get(t.Context()); got != want || !errors.Is(err, wantErr) {
				t.Errorf("%s: %d, %v; want %d, %v", when, got, err, want, wantErr)
			}
		}
		next <- 1
		gets("at first", 1, nil)
		next <- 2
		gets("a quick reading", 2, nil)
		gets("a slow one", 2, nil)
		next <- 3
		synctest.Wait()
		gets("after its end", 3, nil)
		next <- 0
		synctest.Wait()
		next <- 0
		gets("one that fails", 0, syscall.ENOENT)
	})
}

// listen returns a port that takes connections at each address of the loopback interface.
func listen(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_ = c.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}

// reach returns the address at which a name is reached.
func reach(t *testing.T, d *recent.Dialer, port string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	c, err := d.DialContext(ctx, "tcp", "store.test.:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	return host
}

func TestLastAddressesCount(t *testing.T) {
	t.Parallel()
	names, port := nameserver.Start(t, "127.0.0.2"), listen(t)
	d := recent.NewDialer(&net.Dialer{Resolver: names.Resolver})
	reach(t, d, port)
	names.Give("127.0.0.3")
	await.That(t, "the new address", func() bool { return await.Seen(t, reach(t, d, port)) == "127.0.0.3" })
	names.Give()
	reach(t, d, port)
	names.Silent.Store(true)
	if got := reach(t, d, port); got != "127.0.0.3" {
		t.Errorf("without a name server it reaches %s", got)
	}
}

func TestEachAddressIsTried(t *testing.T) {
	t.Parallel()
	names, port := nameserver.Start(t, "127.0.0.2", "127.0.0.3", "127.0.0.4"), listen(t)
	d := recent.NewDialer(&net.Dialer{Resolver: names.Resolver, ControlContext: func(ctx context.Context, _, to string, _ syscall.RawConn) error {
		switch {
		case strings.HasPrefix(to, "127.0.0.2:"): // its packets get lost
			<-ctx.Done()
			return ctx.Err()
		case strings.HasPrefix(to, "127.0.0.3:"):
			return syscall.ECONNREFUSED
		}
		return nil
	}})
	if got := reach(t, d, port); got != "127.0.0.4" {
		t.Errorf("it reaches %s", got)
	}
}
