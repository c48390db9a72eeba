package config

import (
	"errors"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/solovip/solovip/config/syntax"
)

// Bucket is the bucket block: the object store that is the third voter of a pair.
type Bucket struct {
	URL             string // from BucketURL
	Region          string // empty: the one in the URL, or else us-east-1
	CredentialsFile string
	CAFile          string // empty: the host's authorities
	Pos             syntax.Pos

	head syntax.Word
}

// bucketPath matches the name of a bucket, and a path in it.
var bucketPath = regexp.MustCompile(`^/[a-zA-Z0-9][\w.-]{1,61}[a-zA-Z0-9](/[\w.-]+)*$`)

// BucketURL checks the URL of a bucket, and returns it without needless slashes. The error does not repeat it: it may have a secret.
func BucketURL(text string) (string, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return "", errors.New("the url must begin with https://, followed by the host name of the object store")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return "", errors.New("the url may contain only a host and a path: put the access keys in the credentials file")
	case !bucketPath.MatchString(path.Clean(u.Path)):
		return "", errors.New("the url must have the name of the bucket after the host, and its path may contain only letters, " +
			"digits, dots, - and _")
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + path.Clean(u.Path), nil
}

// readBucket reads the bucket block.
func (l *loader) readBucket(block *syntax.Node) {
	if !l.once(block, l.cfg.Bucket != nil) {
		return
	}
	const form = "set url to https://HOST/BUCKET/PATH"
	b, given := &Bucket{Pos: block.Pos(), head: block.Head()}, false
	l.cfg.Bucket = b
	l.fields(block, nil, nil, func(n *syntax.Node, w syntax.Word) {
		switch n.Keyword() {
		case "url":
			var err error
			given = true
			if b.URL, err = BucketURL(w.Text); err != nil {
				l.Fail(w, form, "%v", err)
			} else if strings.HasPrefix(b.URL, "http:") {
				l.Advise(w, "use https",
					"the connection to the bucket is not encrypted: anyone who impersonates the object store could cause a split brain")
			}
		case "region":
			if l.plainName(w, "region") {
				b.Region = w.Text
			}
		case "credentials_file":
			b.CredentialsFile = w.Text
			l.absolute(w, "credentials_file")
		case "ca_file":
			b.CAFile = w.Text
			l.absolute(w, "ca_file")
		}
	})
	if !given && !l.AnyBad(block, "url") {
		l.Fail(b.head, form, "the bucket block has no url")
	}
	if b.CredentialsFile == "" && !l.AnyBad(block, "credentials_file") {
		l.Fail(b.head, "set credentials_file to the file with the access keys, for example /etc/solovip/bucket.credentials",
			"the bucket block has no credentials_file")
	}
}

// finishBucket checks that the rest of the file lets the bucket vote. Other members are no error: a kept cluster block follows them.
func (l *loader) finishBucket() {
	switch b, c := l.cfg.Bucket, l.cfg.Cluster; {
	case b == nil:
	case c == nil:
		l.Fail(b.head, "add a block cluster NAME { ... } that lists the two nodes",
			"there is a bucket block without a cluster block, so the nodes are unknown")
	case l.cfg.Witness != nil:
		l.Fail(b.head, "remove one of the two blocks",
			"a bucket block does not work with a witness block, because the witness block selects mode lease")
	case l.cfg.Fencing.Gate == GateLifetime:
		l.Fail(b.head, "set gate on in the fencing block, which requires nf_tables in the kernel",
			`a bucket block does not work with "gate lifetime", because the kernel would remove an expired VIP too late`)
	case len(c.Nodes) != 2 || len(c.Witnesses) > 0:
		l.Advise(b.head, "remove the bucket block",
			"the bucket block has no effect, because a bucket can only be the tie-breaker "+
				"of a cluster of two nodes without a witness")
	}
}
