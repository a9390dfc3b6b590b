package kubernetes

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// optional has the files of the volumes that the user may create, as in docs/operate/deploy.md.
var optional = map[string]map[string]string{
	"script": {"machine.lua": `return { name = "shop", version = 1,
		commands = { put = function() end }, routes = {
		["GET /"] = function() return { body = "hello" } end,
		["POST /hook"] = { webhook = "stripe", run = function() end } } }`},
	"webhooks": {"stripe": "whsec_test"},
}

// pod is a pod of the StatefulSet as a local process. Loopback addresses stand for the names of
// pods, and directories for volumes.
type pod struct {
	core.Container
	program, ip string
	environment []string
	hasScript   bool // the lines of the configuration that are comments are in force
}

// TestPodsFormACluster runs nodes with the arguments, variables, files and probes of the manifests.
func TestPodsFormACluster(t *testing.T) {
	program := filepath.Join(t.TempDir(), "tidelock")
	must(t, run(exec.Command("go", "build", "-C", "../..", "-o", program, "./cli/tidelock")))
	t.Run("as they stand", func(t *testing.T) {
		testPods(t, program, false, "client put k v", http.StatusNotFound)
	})
	t.Run("with a script and a webhook", func(t *testing.T) {
		testPods(t, program, true, "client call put", http.StatusOK)
	})
}

// testPods checks that a command line writes, and that the Ingress answers GET / with a status.
func testPods(t *testing.T, program string, hasScript bool, write string, status int) {
	set, secret := find[*apps.StatefulSet](t, "tidelock"), t.TempDir()
	must(t, run(exec.Command(program, "certs", "init", "--dir", secret)))
	network := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), 1+rand.IntN(250))
	var pods []pod
	for i := range *set.Spec.Replicas {
		index := fmt.Sprint(set.Spec.Ordinals.Start + i)
		p := pod{Container: set.Spec.Template.Spec.Containers[0], program: program, ip: network + index}
		p.hasScript, p.environment = hasScript, []string{"RAFT_ROUTES_RATE=host=1"}
		must(t, run(p.command("certs", "node", index, "--hosts", p.ip, "--dir", secret)))
		p.configure(t, set, secret, index,
			set.Name+"-", network, "."+set.Spec.ServiceName, "", "0.0.0.0", p.ip,
			"10.0.0.0/8", "127.0.0.0/8")
		p.start(t)
		eventually(t, func() error { return p.probe(t, p.StartupProbe) })
		eventually(t, func() error { return p.probe(t, p.LivenessProbe) })
		if i == 0 && p.probe(t, p.ReadinessProbe) == nil {
			t.Error("a pod is ready without a majority")
		}
		pods = append(pods, p)
	}
	for _, p := range pods {
		eventually(t, func() error { return p.probe(t, p.ReadinessProbe) })
		for _, line := range []string{"ready", write, "client cluster members"} {
			eventually(t, func() error { return run(p.command(strings.Fields(line)...)) })
		}
	}
	url := fmt.Sprintf("http://%s:%d/", pods[0].ip, ingressPort(t, set.Spec.Template))
	checkVisitors(t, url, status)
}

// checkVisitors sends requests as an Ingress controller does. Each visitor has a rate of its own.
func checkVisitors(t *testing.T, url string, status int) {
	visit := func(visitor, want int) error {
		r, err := http.NewRequest(http.MethodGet, url, nil)
		must(t, err)
		r.Header.Set("X-Forwarded-For", fmt.Sprint("192.0.2.", visitor))
		response, err := http.DefaultClient.Do(r)
		must(t, err)
		defer response.Body.Close()
		if response.StatusCode != want {
			return fmt.Errorf("visitor %d: got %s, want %d", visitor, response.Status, want)
		}
		return nil
	}
	eventually(t, func() error { return visit(1, status) })
	eventually(t, func() error { return visit(1, http.StatusTooManyRequests) })
	for visitor := 2; visitor < 10; visitor++ {
		must(t, visit(visitor, status))
	}
}

// configure fills the volumes and sets the environment. Names are pairs for strings.NewReplacer.
func (p *pod) configure(
	t *testing.T, set *apps.StatefulSet, secret, index string, names ...string,
) {
	dirs := map[string]string{set.Spec.VolumeClaimTemplates[0].Name: t.TempDir()}
	files := map[string]string{}
	for _, v := range set.Spec.Template.Spec.Volumes {
		data := optional[v.Name]
		if data == nil && v.Secret != nil {
			dirs[v.Name] = secret
			continue
		} else if data == nil {
			data = find[*core.ConfigMap](t, v.ConfigMap.Name).Data
		}
		dirs[v.Name] = t.TempDir()
		for name, text := range data {
			if p.hasScript {
				text = regexp.MustCompile(`(?m)^# (\[|\w+ =)`).ReplaceAllString(text, "$1")
			}
			files[filepath.Join(dirs[v.Name], name)] = text
		}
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
	fields := map[string]string{"metadata.labels['" + apps.PodIndexLabel + "']": index}
	for _, v := range p.Env {
		value := strings.NewReplacer(names...).Replace(v.Value)
		if v.ValueFrom != nil {
			value = fields[v.ValueFrom.FieldRef.FieldPath]
		}
		names = append(names, "$("+v.Name+")", value)
		p.environment = append(p.environment, v.Name+"="+value)
	}
}

func (p *pod) command(args ...string) *exec.Cmd {
	c := exec.Command(p.program, args...)
	c.Env = p.environment
	return c
}

func (p *pod) start(t *testing.T) {
	var log strings.Builder
	node := p.command(p.Args...)
	node.Stderr = &log
	must(t, node.Start())
	t.Cleanup(func() {
		node.Process.Kill()
		node.Wait()
		t.Log(&log)
		if strings.Contains(log.String(), "unknown environment variable") {
			t.Error("the node does not know a variable")
		}
	})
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
