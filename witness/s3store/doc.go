// Package s3store reads and swaps the object of package bucket in a store that speaks the S3 protocol.
//
// A swap is a PUT with If-Match, or with If-None-Match for the first version. No request is repeated. Not every store keeps these
// conditions, so [Store.Race] tests it. Each error is a [bucket.Trouble], and has no secret. Start reading at [Store.Do].
package s3store
