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
		return "", errors.New("the url does not begin with https:// and the host of the store")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return "", errors.New("the url may contain only a host and a path: put the access keys in the credentials file")
	case !bucketPath.MatchString(path.Clean(u.Path)):
		return "", errors.New("the url needs the name of the bucket after the host, and only letters, digits, dots, - and _ in its path")
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + path.Clean(u.Path), nil
}

// readBucket reads the bucket block.
func (l *loader) readBucket(block *syntax.Node) {
	if !l.once(block, l.cfg.Bucket != nil) {
		return
	}
	const form = "write url https://HOST/BUCKET/PATH"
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
					"the connection to the bucket is not encrypted: anyone who impersonates the store could cause a split brain")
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
		l.Fail(b.head, form, "bucket without url")
	}
	if b.CredentialsFile == "" && !l.AnyBad(block, "credentials_file") {
		l.Fail(b.head, "write credentials_file /etc/solovip/bucket.credentials", "bucket without credentials_file")
	}
}

// finishBucket checks that the rest of the file lets the bucket vote. Other members are no error: a kept cluster block follows them.
func (l *loader) finishBucket() {
	switch b, c := l.cfg.Bucket, l.cfg.Cluster; {
	case b == nil:
	case c == nil:
		l.Fail(b.head, "write cluster NAME { ... } with the two nodes", "bucket without a cluster block: the nodes are unknown")
	case l.cfg.Witness != nil:
		l.Fail(b.head, "remove one of the two", "bucket does not work with a witness block, which selects the mode lease")
	case l.cfg.Fencing.Gate == GateLifetime:
		l.Fail(b.head, "write gate on, with nf_tables in the kernel",
			"bucket does not work with gate lifetime, because a VIP would expire too late for the bucket's timing")
	case len(c.Nodes) != 2 || len(c.Witnesses) > 0:
		l.Advise(b.head, "remove the bucket block", "the bucket has no vote, because a bucket is only used with two nodes and no witness")
	}
}
