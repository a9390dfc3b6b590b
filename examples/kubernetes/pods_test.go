package kubernetes

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// optional has the files of the volumes that the user may create, as in docs/operate/containers.md.
var optional = map[string]map[string]string{
	"script": {"machine.lua": `return { name = "shop", version = 1,
		commands = { put = function() end }, routes = {
		["GET /"] = function() return { body = "hello" } end,
		["POST /hook"] = { webhook = "stripe", run = function() end } } }`},
	"webhooks": {"stripe": "whsec_test"},
}

const (
	// programVariable has the path of tidelock, once the test is in its network namespace.
	programVariable = "TIDELOCK_PODS_PROGRAM"
	// podNetwork has the addresses of the pods. They are not loopback, where nodes need no login.
	podNetwork = "198.18.0.0/16"
)

// cluster runs the manifests as local processes. Addresses stand for the names of pods, and
// directories for volumes.
type cluster struct {
	set             *apps.StatefulSet
	program, secret string
	token           string         // of admin
	network         string         // the address of a pod, without its ordinal
	claims          map[int]string // by ordinal; a claim outlives its pod
	pods            []*pod
	hasScript       bool // the lines of the configuration that are comments are in force
}

// pod is a container with its environment.
type pod struct {
	core.Container
	program, ip string
	environment []string
	volumes     []string
	stop        func()
}

// TestPodsFormACluster runs nodes with the arguments, variables, files and probes of the manifests.
func TestPodsFormACluster(t *testing.T) {
	program := os.Getenv(programVariable)
	if program == "" {
		runInNamespace(t)
		return
	}
	t.Run("as they stand", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, program, "198.18.1.")
		c.form(t, "put k v", http.StatusNotFound)
		c.replacePods(t)
		c.growAndShrink(t)
	})
	t.Run("with a script, a webhook and a proxy", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, program, "198.18.2.")
		c.hasScript = true
		c.form(t, "call put", http.StatusOK)
	})
}

// runInNamespace builds tidelock, and runs the test again in a network of its own.
func runInNamespace(t *testing.T) {
	program := filepath.Join(t.TempDir(), "tidelock")
	must(t, run(exec.Command("go", "build", "-C", "../..", "-o", program, "./cli/tidelock")))
	inner := exec.Command("unshare", "--map-root-user", "--net", "--pid", "--fork",
		"--kill-child", "--mount-proc", "sh", "-c",
		`ip link set lo up && ip address add `+podNetwork+` dev lo && exec "$@"`, "sh",
		os.Args[0], "-test.run=^"+t.Name()+"$")
	inner.Env = append(os.Environ(), programVariable+"="+program)
	must(t, run(inner))
}

// newCluster creates the secret. It has the key of admin too, as after an upgrade from 0.9.
func newCluster(t *testing.T, program, network string) *cluster {
	c := &cluster{
		set: find[*apps.StatefulSet](t, "tidelock"), program: program, secret: t.TempDir(),
		network: network, claims: map[int]string{},
	}
	shared := "node --shared --hosts " + c.hosts(5, "")
	for _, line := range []string{"init", shared, "client admin"} {
		must(t, run(exec.Command(program, strings.Fields("certs "+line+" --dir "+c.secret)...)))
	}
	return c
}

// hosts lists the addresses of the first n pods, each with a suffix.
func (c *cluster) hosts(n int, suffix string) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprint(c.network, i+1, suffix))
	}
	return strings.Join(list, ",")
}

// form follows the guide. It checks that a command line writes, and that the Ingress answers GET /
// with a status.
func (c *cluster) form(t *testing.T, write string, status int) {
	c.scale(t, int(*c.set.Spec.Replicas))
	for _, p := range c.pods {
		must(t, run(p.command("ready --live")))
		if p.probe(t, p.ReadinessProbe) == nil {
			t.Error("a pod is ready before init")
		}
	}
	var token, log strings.Builder
	create := c.pods[0].command("node init --token-file -")
	create.Stdout, create.Stderr = &token, &log
	if err := create.Run(); err != nil {
		t.Fatalf("init: %v\n%s", err, &log)
	}
	c.token = token.String()
	for _, p := range c.pods {
		eventually(t, func() error { return p.probe(t, p.ReadinessProbe) })
		eventually(t, func() error { return run(p.command("ready")) })
		for _, line := range []string{write, "cluster members"} {
			eventually(t, func() error { return run(c.admin(p, line)) })
		}
		c.checkCredentials(t, p, write)
	}
	c.await(t, "client status --output json", `"zone": ?"zone-1"`)
	url := fmt.Sprintf("http://%s:%d/", c.pods[0].ip, ingressPort(t, c.set.Spec.Template))
	checkVisitors(t, url, status, c.hasScript)
}

// growAndShrink goes from three pods to five, three and five, with the same claims.
func (c *cluster) growAndShrink(t *testing.T) {
	c.scale(t, 5)
	c.await(t, "client cluster status", "^5 voters, tolerates 2")
	must(t, run(c.admin(c.pods[0], "client cluster remove 4 5 --timeout 1m")))
	c.scale(t, 3)
	c.await(t, "client cluster status", "^3 voters, tolerates 1")
	c.scale(t, 5)
	c.await(t, "client cluster members", `(?s)\n6 +voter.*\n7 +voter`)
	c.await(t, "client get k", "^v\n")
}

// await repeats a command line in the first pod until it succeeds, and prints a match of a pattern.
func (c *cluster) await(t *testing.T, line, pattern string) {
	t.Helper()
	eventually(t, func() error {
		out, err := c.admin(c.pods[0], line).Output()
		if err != nil || !regexp.MustCompile(pattern).Match(out) {
			return fmt.Errorf("%s: got %s (%v), want %s", line, out, err, pattern)
		}
		return nil
	})
}

// scale stops the last pods, or starts further ones, until there are n.
func (c *cluster) scale(t *testing.T, n int) {
	for ; len(c.pods) > n; c.pods = c.pods[:len(c.pods)-1] {
		c.pods[len(c.pods)-1].stop()
	}
	for spec := c.set.Spec.Template.Spec; len(c.pods) < n; {
		p := c.newPod(t, spec, spec.Containers[0], int(c.set.Spec.Ordinals.Start)+len(c.pods))
		p.start(t)
		eventually(t, func() error { return p.probe(t, p.StartupProbe) })
		eventually(t, func() error { return p.probe(t, p.LivenessProbe) })
		c.pods = append(c.pods, p)
	}
}

// replacePods follows the guide's loop.
func (c *cluster) replacePods(t *testing.T) {
	for _, p := range c.pods {
		gate := func() error { return run(p.command("ready --safe")) }
		eventually(t, gate)
		p.stop()
		p.start(t)
		eventually(t, gate)
	}
}

// admin returns a command that runs in a pod, with the token on standard input.
func (c *cluster) admin(p *pod, line string) *exec.Cmd {
	command := p.command("--token-file - " + line)
	command.Stdin = strings.NewReader(c.token)
	return command
}

// checkCredentials checks that a pod cannot write by itself, and that the certificate of admin can.
func (c *cluster) checkCredentials(t *testing.T, p *pod, write string) {
	err := run(p.command(write))
	if err == nil || !strings.Contains(err.Error(), "access control is on") {
		t.Errorf("a write without credentials: got %v", err)
	}
	key, err := os.ReadFile(filepath.Join(c.secret, "client-admin.key"))
	must(t, err)
	for _, dir := range p.volumes {
		must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			data, _ := os.ReadFile(path) // a directory has none
			if bytes.Contains(data, key) || bytes.Contains(data, []byte(strings.TrimSpace(c.token))) {
				t.Errorf("%s has credentials of admin", path)
			}
			return nil
		}))
	}
	must(t, run(exec.Command(c.program, strings.Fields(fmt.Sprintf("%s --endpoints %s:8100 "+
		"--tls.ca %[3]s/ca.pem --tls.cert %[3]s/client-admin.pem --tls.key %[3]s/client-admin.key",
		write, p.ip, c.secret))...)))
}

// checkVisitors sends requests as an Ingress controller does. Each visitor has a rate of its own
// only if the configuration names that controller.
func checkVisitors(t *testing.T, url string, status int, isNamed bool) {
	visit := func(visitor, want int) error {
		r, err := http.NewRequest(http.MethodGet, url, nil)
		must(t, err)
		r.Header.Set("X-Forwarded-For", fmt.Sprintf("10.0.%d.%d", visitor/256, visitor%256))
		response, err := http.DefaultClient.Do(r)
		must(t, err)
		defer response.Body.Close()
		if response.StatusCode != want {
			return fmt.Errorf("visitor %d: got %s, want %d", visitor, response.Status, want)
		}
		return nil
	}
	eventually(t, func() error { return visit(1, status) })
	if !isNamed { // a new name for each request does not help
		visitor := 0
		eventually(t, func() error { visitor++; return visit(visitor, http.StatusTooManyRequests) })
		return
	}
	eventually(t, func() error { return visit(1, http.StatusTooManyRequests) })
	for visitor := 2; visitor < 10; visitor++ {
		must(t, visit(visitor, status))
	}
}

// newPod fills the volumes of a container, and sets its environment.
func (c *cluster) newPod(t *testing.T, spec core.PodSpec, of core.Container, ordinal int) *pod {
	p := &pod{Container: of, program: c.program, ip: fmt.Sprint(c.network, ordinal)}
	p.environment = []string{"RAFT_ROUTES_RATE=host=1"}
	if c.claims[ordinal] == "" {
		c.claims[ordinal] = t.TempDir()
	}
	dirs, files := c.volumes(t, spec)
	dirs[c.set.Spec.VolumeClaimTemplates[0].Name] = c.claims[ordinal]
	p.volumes = slices.Collect(maps.Values(dirs))
	peers := c.set.Spec.ServiceName
	names := []string{ // pairs for strings.NewReplacer
		peers + ":9100", c.hosts(max(3, ordinal), ":9100"), // the Service has each pod
		c.set.Name + "-", c.network, "." + peers + ".$(NAMESPACE).svc", "", "0.0.0.0", p.ip,
		"192.0.2.0/28", podNetwork,
	}
	for _, m := range p.VolumeMounts {
		if dirs[m.Name] == "" {
			t.Fatalf("there is no volume %s", m.Name)
		}
		names = append(names, m.MountPath, dirs[m.Name])
	}
	for path, text := range files {
		must(t, os.WriteFile(path, []byte(strings.NewReplacer(names...).Replace(text)), 0o600))
	}
	fields := map[string]string{"metadata.name": p.ip}
	if ordinal != 3 { // the host of that pod has no zone
		fields["metadata.labels['"+core.LabelTopologyZone+"']"] = fmt.Sprint("zone-", ordinal)
	}
	for _, v := range p.Env {
		value := strings.NewReplacer(names...).Replace(v.Value)
		if v.ValueFrom != nil {
			value = fields[v.ValueFrom.FieldRef.FieldPath]
		}
		names = append(names, "$("+v.Name+")", value)
		p.environment = append(p.environment, v.Name+"="+value)
	}
	return p
}

// volumes returns a directory for each volume of a pod, and the texts of the files to write there.
func (c *cluster) volumes(t *testing.T, spec core.PodSpec) (dirs, files map[string]string) {
	dirs, files = map[string]string{}, map[string]string{}
	for _, v := range spec.Volumes {
		data := optional[v.Name]
		if data == nil && v.Secret != nil {
			data = map[string]string{}
			for _, item := range v.Secret.Items {
				text, err := os.ReadFile(filepath.Join(c.secret, item.Key))
				must(t, err)
				data[item.Path] = string(text)
			}
		} else if data == nil {
			data = find[*core.ConfigMap](t, v.ConfigMap.Name).Data
		}
		dirs[v.Name] = t.TempDir()
		for name, text := range data {
			if c.hasScript {
				text = regexp.MustCompile(`(?m)^# (\[|\w+ =)`).ReplaceAllString(text, "$1")
			}
			files[filepath.Join(dirs[v.Name], name)] = text
		}
	}
	return dirs, files
}

func (p *pod) command(line string) *exec.Cmd {
	c := exec.Command(p.program, strings.Fields(line)...)
	c.Env = slices.Clone(p.environment)
	return c
}

func (p *pod) start(t *testing.T) {
	var log strings.Builder
	node := p.command(strings.Join(p.Args, " "))
	node.Stderr = &log
	must(t, node.Start())
	p.stop = sync.OnceFunc(func() {
		node.Process.Kill()
		node.Wait()
		t.Log(&log)
		if strings.Contains(log.String(), "unknown environment variable") {
			t.Error("the node does not know a variable")
		}
	})
	t.Cleanup(p.stop)
}

// probe asks as the kubelet does, which verifies no certificate.
func (p *pod) probe(t *testing.T, probe *core.Probe) error {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
	get := probe.HTTPGet
	url := fmt.Sprintf("%s://%s:%d%s", get.Scheme, p.ip, port(t, p.Container, get.Port), get.Path)
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, response.Status)
	}
	return nil
}

func run(c *exec.Cmd) error {
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", c, err, out)
	}
	return nil
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	limit := time.After(time.Minute)
	for err := try(); err != nil; err = try() {
		select {
		case <-limit:
			t.Fatal(err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
