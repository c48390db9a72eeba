package contact

import "errors"

// The etcd client marks each error of a request to the witness with its cause. The status then picks a remedy by that value, and does not
// have to parse the text of the error.

// Cause is why a request has failed.
type Cause uint8

// The causes.
const (
	Unknown      Cause = iota
	Timeout            // nothing has come back
	Unroutable         // there is no route, or a firewall says so
	Refused            // nothing listens at the port, or a firewall says so
	Unresolved         // the name has no address
	WrongService       // the server is not a voting etcd member, or only one side uses TLS
	WrongName          // the server's certificate is for another address
	Untrusted          // another CA has signed the server's certificate
	Expired            // a certificate of either side is not valid at this time
	Rejected           // the server does not accept the client's certificate
	Denied             // the server knows the client, and gives it no access
	Full               // the database has reached its quota
	NoLeader           // the etcd has lost its majority
)

type markedError struct {
	error
	cause Cause
}

func (e markedError) Unwrap() error { return e.error }

// Mark returns the error with its cause. Its text stays the same.
func Mark(err error, cause Cause) error { return markedError{err, cause} }

// CauseOf returns the cause with which an error was marked, or Unknown.
func CauseOf(err error) Cause {
	marked, _ := errors.AsType[markedError](err)
	return marked.cause
}
