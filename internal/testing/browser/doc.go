// Package browser drives a real browser for tests of web pages: Debian's Chromium without a window, controlled by
// chromedriver. The WebDriver protocol is JSON over HTTP, so it needs no library.
//
// The browser cannot reach any network, because it can resolve no name. Pages come from files or from the test's
// own servers on loopback.
//
// Start at Start.
//
//	b := browser.Start(t)
//	b.Open("file:///tmp/page.html")
//	var title string
//	b.Eval(&title, "return document.title")
package browser
