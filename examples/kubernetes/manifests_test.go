package kubernetes

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// decode refuses unknown and repeated fields, as the API server does.
func decode(t *testing.T, document string) (runtime.Object, error) {
	s := runtime.NewScheme()
	must(t, errors.Join(apps.AddToScheme(s), core.AddToScheme(s), policy.AddToScheme(s),
		networking.AddToScheme(s)))
	return runtime.Decode(json.NewSerializerWithOptions(json.DefaultMetaFactory, s, s,
		json.SerializerOptions{Yaml: true, Strict: true}), []byte(document))
}

// find decodes all manifests, and returns the object with a type and a name.
func find[T interface{ GetName() string }](t *testing.T, name string) T {
	files, err := filepath.Glob("*.yaml")
	must(t, err)
	var found []T
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			object, err := decode(t, document)
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			if object, ok := object.(T); ok && object.GetName() == name {
				found = append(found, object)
			}
		}
	}
	if len(found) != 1 {
		t.Fatalf("%T named %s: got %d, want 1", found, name, len(found))
	}
	return found[0]
}

// port returns the number of a named port.
func port(t *testing.T, c core.Container, name intstr.IntOrString) int32 {
	for _, p := range c.Ports {
		if p.Name == name.StrVal {
			return p.ContainerPort
		}
	}
	t.Fatalf("the container has no port %s", &name)
	return 0
}

// ingressPort returns the port of the pods to which the Ingress sends all paths.
func ingressPort(t *testing.T, pods core.PodTemplateSpec) int32 {
	path := find[*networking.Ingress](t, "tidelock").Spec.Rules[0].HTTP.Paths[0]
	service := find[*core.Service](t, path.Backend.Service.Name).Spec
	if path.Path != "/" || *path.PathType != networking.PathTypePrefix ||
		!labels.Equals(service.Selector, pods.Labels) || len(service.Ports) != 1 ||
		service.Ports[0].Name != path.Backend.Service.Port.Name {
		t.Fatalf("the path %+v does not lead to the pods by %+v", path, service)
	}
	return port(t, pods.Spec.Containers[0], service.Ports[0].TargetPort)
}

func TestDecodingIsStrict(t *testing.T) {
	for _, spec := range []string{"{replica: 3}", "{Replicas: 3}", "{replicas: 3, replicas: 5}"} {
		_, err := decode(t, "apiVersion: apps/v1\nkind: StatefulSet\nspec: "+spec)
		if !runtime.IsStrictDecodingError(err) {
			t.Errorf("%s: got %v", spec, err)
		}
	}
}

func TestManifestsFitTogether(t *testing.T) {
	set := find[*apps.StatefulSet](t, "tidelock").Spec
	peers := find[*core.Service](t, set.ServiceName).Spec
	clients := find[*core.Service](t, "tidelock").Spec
	budget := find[*policy.PodDisruptionBudget](t, "tidelock").Spec
	for _, selector := range []labels.Set{
		set.Selector.MatchLabels, peers.Selector, clients.Selector, budget.Selector.MatchLabels,
	} {
		if !labels.Equals(selector, set.Template.Labels) {
			t.Errorf("selector %v, want %v", selector, set.Template.Labels)
		}
	}
	for _, p := range append(peers.Ports, clients.Ports...) {
		if got := port(t, set.Template.Spec.Containers[0], p.TargetPort); got != p.Port {
			t.Errorf("port %s of the container is %d, want %d", p.Name, got, p.Port)
		}
	}
	if peers.ClusterIP != core.ClusterIPNone || !peers.PublishNotReadyAddresses ||
		set.PodManagementPolicy != apps.ParallelPodManagement {
		t.Error("pods must start and find each other before they are ready")
	}
	if 2*budget.MaxUnavailable.IntVal >= *set.Replicas {
		t.Errorf("%v of %d pods may be evicted, want a minority", budget.MaxUnavailable, *set.Replicas)
	}
}

func TestNoContainerRunsInit(t *testing.T) {
	pod := find[*apps.StatefulSet](t, "tidelock").Spec.Template.Spec
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if slices.Contains(slices.Concat(c.Command, c.Args), "init") {
			t.Errorf("the container %s runs init", c.Name)
		}
	}
}

func TestIngressHasTLSForEveryHost(t *testing.T) {
	ingress := find[*networking.Ingress](t, "tidelock").Spec
	for _, rule := range ingress.Rules {
		if !slices.ContainsFunc(ingress.TLS, func(c networking.IngressTLS) bool {
			return slices.Contains(c.Hosts, rule.Host) && c.SecretName != ""
		}) {
			t.Errorf("%q has no certificate", rule.Host)
		}
	}
}

func TestNoTwoPodsShareAHost(t *testing.T) {
	pods := find[*apps.StatefulSet](t, "tidelock").Spec.Template
	terms := pods.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if len(terms) != 1 || terms[0].TopologyKey != core.LabelHostname ||
		!labels.Equals(terms[0].LabelSelector.MatchLabels, pods.Labels) {
		t.Errorf("got the required anti-affinity %+v", terms)
	}
}

func TestApplyRestartsNoPod(t *testing.T) {
	got := find[*apps.StatefulSet](t, "tidelock").Spec.UpdateStrategy
	if got != (apps.StatefulSetUpdateStrategy{Type: apps.OnDeleteStatefulSetStrategyType}) {
		t.Errorf("got the strategy %+v, want OnDelete", got)
	}
}

// The API server refuses to change these fields of a StatefulSet.
func TestApplyCanUpgradeTheLastRelease(t *testing.T) {
	released, err := decode(t, `
apiVersion: apps/v1
kind: StatefulSet
spec:
  serviceName: tidelock-peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: tidelock}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}`)
	must(t, err)
	set := find[*apps.StatefulSet](t, "tidelock").Spec
	got := apps.StatefulSetSpec{
		ServiceName: set.ServiceName, PodManagementPolicy: set.PodManagementPolicy,
		Selector: set.Selector, VolumeClaimTemplates: set.VolumeClaimTemplates,
	}
	if want := released.(*apps.StatefulSet).Spec; !equality.Semantic.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPolicyOpensEachPortToItsCallers(t *testing.T) {
	nodes := find[*apps.StatefulSet](t, "tidelock").Spec.Template
	policy := find[*networking.NetworkPolicy](t, "tidelock").Spec
	if !labels.Equals(policy.PodSelector.MatchLabels, nodes.Labels) {
		t.Errorf("selector %v, want %v", policy.PodSelector.MatchLabels, nodes.Labels)
	}
	for _, c := range []struct {
		caller labels.Set
		want   []int32
	}{
		{nodes.Labels, []int32{8100, 8200, 9000, 9100}},
		{labels.Set{"tidelock-client": "true"}, []int32{8100, 8200}},
		{nil, []int32{8200}},
	} {
		selects := func(p networking.NetworkPolicyPeer) bool {
			return labels.SelectorFromSet(p.PodSelector.MatchLabels).Matches(c.caller)
		}
		var open []int32
		for _, rule := range policy.Ingress {
			if len(rule.Ports) == 0 {
				t.Fatalf("the rule %+v opens all ports", rule)
			}
			if len(rule.From) == 0 || slices.ContainsFunc(rule.From, selects) {
				for _, p := range rule.Ports {
					open = append(open, port(t, nodes.Spec.Containers[0], *p.Port))
				}
			}
		}
		if slices.Sort(open); !slices.Equal(slices.Compact(open), c.want) {
			t.Errorf("a pod with the labels %v reaches %v, want %v", c.caller, open, c.want)
		}
	}
}

func TestPolicyAdmitsClientsOfLabelledNamespacesOnly(t *testing.T) {
	client := labels.Set{"tidelock-client": "true"}
	admits := func(namespace, pod labels.Set) bool {
		selects := func(p networking.NetworkPolicyPeer) bool {
			return p.NamespaceSelector != nil &&
				labels.SelectorFromSet(p.NamespaceSelector.MatchLabels).Matches(namespace) &&
				(p.PodSelector == nil || labels.SelectorFromSet(p.PodSelector.MatchLabels).Matches(pod))
		}
		return slices.ContainsFunc(find[*networking.NetworkPolicy](t, "tidelock").Spec.Ingress,
			func(rule networking.NetworkPolicyIngressRule) bool {
				return slices.ContainsFunc(rule.From, selects)
			})
	}
	if !admits(client, client) || admits(nil, client) || admits(client, nil) {
		t.Error("a client of another namespace must need the label on its pod and on its namespace")
	}
}
