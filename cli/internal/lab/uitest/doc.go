// Package uitest tests the page at /ui in headless Chromium, on clusters of real processes. It is a
// module of its own, so that Tidelock does not depend on the driver of the browser. The tests have
// the build tag ui; make ui runs them.
package uitest
