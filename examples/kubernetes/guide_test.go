package kubernetes

import (
	"crypto/x509"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
)

// guides returns the pages of the manual that have steps for Kubernetes, by name.
func guides(t *testing.T) map[string]string {
	pages := map[string]string{}
	for _, name := range []string{"containers.md", "../CHANGELOG.md"} {
		text, err := os.ReadFile("../../docs/operate/" + name)
		must(t, err)
		pages[name] = string(text)
	}
	return pages
}

// variables returns the environment of the pod tidelock-2 in a namespace.
func variables(t *testing.T, namespace string) map[string]string {
	fields := map[string]string{"metadata.name": "tidelock-2", "metadata.namespace": namespace}
	values := map[string]string{}
	for _, v := range find[*apps.StatefulSet](t, "tidelock").Spec.Template.Spec.Containers[0].Env {
		if v.ValueFrom != nil {
			v.Value = fields[v.ValueFrom.FieldRef.FieldPath]
		}
		for name, value := range values { // only earlier variables are expanded
			v.Value = strings.ReplaceAll(v.Value, "$("+name+")", value)
		}
		values[v.Name] = v.Value
	}
	return values
}

// The search path of every pod ends with the domain of the cluster, so POD.SERVICE.NAMESPACE.svc
// resolves in any namespace.
func TestPodsAdvertiseANameThatEveryNamespaceResolves(t *testing.T) {
	want := "tidelock-2." + find[*apps.StatefulSet](t, "tidelock").Spec.ServiceName + ".shop.svc"
	if got := variables(t, "shop")["RAFT_ADVERTISE"]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCertificatesOfTheGuidesHaveAllNames(t *testing.T) {
	env := variables(t, "default")
	endpoint, _, err := net.SplitHostPort(env["RAFT_ENDPOINTS"])
	must(t, err)
	names := []string{
		env["RAFT_ADVERTISE"], endpoint, "tidelock", "tidelock.default.svc", "tidelock-peers.default.svc",
		"tidelock-2.tidelock-peers", // as the manifests of 0.7 advertise
	}
	command := regexp.MustCompile(`certs node --shared --hosts '(.*tidelock-peers.*)'`)
	for page, text := range guides(t) {
		lines := command.FindAllStringSubmatch(text, -1)
		if len(lines) == 0 && page == "containers.md" {
			t.Errorf("%s creates no certificate", page)
		}
		for _, line := range lines {
			certificate := x509.Certificate{DNSNames: strings.Split(line[1], ",")}
			for _, name := range names {
				if err := certificate.VerifyHostname(name); err != nil {
					t.Errorf("%s: %v", page, err)
				}
			}
		}
	}
}

func TestGuidesChangeNothingThatApplyWouldUndo(t *testing.T) {
	command := regexp.MustCompile(`kubectl (scale|set|edit|patch|rollout undo)\b`)
	for page, text := range guides(t) {
		if found := command.FindString(text); found != "" {
			t.Errorf("%s has %s", page, found)
		}
	}
}
