// Packed finds packed code in the Go lines that are new since a commit, also in tests and in files that git does not track yet:
//
//   - a line of more than 140 columns, where a tab counts as four;
//   - an if whose first clause sets a field or is a bare call, which hides an effect in a question;
//   - && beside || without parentheses.
//
// `make packed` runs it, and so does `make lint`. It only parses, so the code need not compile. It exits with 1 if it has found
// something, and with 2 if it could not look. Start reading at check.
package main
