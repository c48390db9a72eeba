package s3store

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"syscall"

	"github.com/minio/minio-go/v7"

	"github.com/solovip/solovip/witness/bucket"
)

// The remedies that several errors share.
const (
	seeToWay = "check the store and the network path to it; then test both with `solovip witness setup`"
	newKeys  = "put valid access keys into the credentials_file (/etc/solovip/bucket.credentials, " +
		"if `solovip join` set up this node)"
	anotherStore = "use a store that supports conditional writes with If-Match and If-None-Match: see docs/reference/bucket.md"
)

var (
	errNoVersion = bucket.Trouble{Why: "the store's response has no ETag header, which conditional writes need", Next: anotherStore}
	errThrottled = bucket.Trouble{
		Why:  "the store is throttling requests",
		Next: "raise the store's rate limit: a pair of nodes needs one write and three reads per second",
	}
)

// plainCode matches the error codes of S3. The rest of an answer is never shown: some stores repeat the keys in it.
var plainCode = regexp.MustCompile(`^[A-Za-z]{1,48}$`)

// explain turns an error of the client into words that are the same for each request.
func explain(err error) bucket.Trouble {
	if known, is := errors.AsType[bucket.Trouble](err); is {
		return known
	}
	if answer := minio.ToErrorResponse(err); answer.StatusCode != 0 {
		return refusal(answer)
	}
	dns, unresolved := errors.AsType[*net.DNSError](err)
	trust, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	errno, failed := errors.AsType[syscall.Errno](err)
	network, is := errors.AsType[net.Error](err)
	switch {
	case unresolved:
		return bucket.Trouble{
			Why:  "DNS cannot resolve " + dns.Name,
			Next: "getent hosts " + dns.Name + "; make sure that the name server does not depend on a VIP",
		}
	case untrusted:
		return bucket.Trouble{
			Why: "the store's certificate is not trusted",
			Next: fmt.Sprintf("check the certificate of %s and this host's clock, "+
				"or set ca_file to the CA that signed the certificate", subject(trust)),
		}
	case errors.Is(err, context.DeadlineExceeded), is && network.Timeout():
		return bucket.Trouble{Why: "the store does not answer in time", Next: seeToWay}
	case failed:
		return bucket.Trouble{Why: "the store cannot be reached: " + errno.Error(), Next: seeToWay}
	}
	return bucket.Trouble{Why: "the store's response is truncated, or is not a valid S3 response", Next: seeToWay}
}

func subject(e *tls.CertificateVerificationError) string {
	if len(e.UnverifiedCertificates) == 0 {
		return "the store"
	}
	return fmt.Sprintf("%q", e.UnverifiedCertificates[0].Subject.String())
}

// fromStore reports whether an answer has an error document of S3. For any other page with status 404, such as a proxy's, the client
// makes up the code NoSuchKey.
func fromStore(answer minio.ErrorResponse) bool { return answer.XMLName.Local == "Error" }

// refusal explains an answer of the store.
func refusal(answer minio.ErrorResponse) bucket.Trouble {
	switch answer.Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return bucket.Trouble{Why: "the object store does not accept the keys in credentials_file", Next: newKeys}
	case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired":
		return bucket.Trouble{Why: "the session token of the access keys has expired or is invalid", Next: newKeys}
	case "AccessDenied":
		return bucket.Trouble{
			Why:  "the object store denies access to the bucket",
			Next: "use access keys that are allowed to list the bucket, and to read, write and delete objects under the url",
		}
	case "RequestTimeTooSkewed":
		return bucket.Trouble{
			Why:  "the store rejects signed requests, because this host's clock differs too much from the store's",
			Next: "check this host's clock with timedatectl, and correct it",
		}
	case minio.NoSuchBucket:
		return bucket.Trouble{Why: "the object store has no such bucket", Next: "create the bucket, or correct the url"}
	case "AuthorizationHeaderMalformed", "AuthorizationQueryParametersError", "InvalidRegion", "PermanentRedirect":
		return bucket.Trouble{
			Why:  "the bucket is in a different region",
			Next: "set region in the bucket block, and use that region's host name in the url",
		}
	case "SlowDown", "SlowDownRead", "SlowDownWrite", "TooManyRequests":
		return errThrottled
	}
	switch why := fmt.Sprintf("the store answers with HTTP status %d", answer.StatusCode); {
	case answer.StatusCode == http.StatusTooManyRequests:
		return errThrottled
	case answer.StatusCode == http.StatusNotImplemented:
		return bucket.Trouble{Why: "the store does not support conditional writes", Next: anotherStore}
	case plainCode.MatchString(answer.Code) && fromStore(answer):
		return bucket.Trouble{Why: why + ", " + answer.Code, Next: seeToWay}
	default:
		return bucket.Trouble{Why: why, Next: seeToWay}
	}
}
