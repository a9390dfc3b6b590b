// Package kubernetes has manifests for a cluster with discovery, and their tests. It is a module of
// its own so that Tidelock does not depend on k8s.io. See docs/operate/containers.md#kubernetes.
package kubernetes
