package kubernetes

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// pod is a pod of the StatefulSet as a local process. Loopback addresses stand for the names of
// pods, and directories for volumes.
type pod struct {
	core.Container
	program, ip string
	environment []string
}

// TestPodsFormACluster runs nodes with the arguments, variables, files and probes of the manifests.
func TestPodsFormACluster(t *testing.T) {
	set := find[*apps.StatefulSet](t, "tidelock")
	program, secret := filepath.Join(t.TempDir(), "tidelock"), t.TempDir()
	must(t, run(exec.Command("go", "build", "-C", "../..", "-o", program, "./cli/tidelock")))
	must(t, run(exec.Command(program, "certs", "init", "--dir", secret)))
	network := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), 1+rand.IntN(250))
	var pods []pod
	for i := range *set.Spec.Replicas {
		index := fmt.Sprint(set.Spec.Ordinals.Start + i)
		p := pod{Container: set.Spec.Template.Spec.Containers[0], program: program, ip: network + index}
		must(t, run(p.command("certs", "node", index, "--hosts", p.ip, "--dir", secret)))
		p.configure(t, set, secret, index,
			set.Name+"-", network, "."+set.Spec.ServiceName, "", "0.0.0.0", p.ip)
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
		for _, line := range []string{"ready", "client put k v", "client cluster members"} {
			eventually(t, func() error { return run(p.command(strings.Fields(line)...)) })
		}
	}
}

// configure fills the volumes and sets the environment. Names are pairs for strings.NewReplacer.
func (p *pod) configure(
	t *testing.T, set *apps.StatefulSet, secret, index string, names ...string,
) {
	dirs := map[string]string{set.Spec.VolumeClaimTemplates[0].Name: t.TempDir()}
	files := map[string]string{}
	for _, v := range set.Spec.Template.Spec.Volumes {
		dirs[v.Name] = secret
		if v.Secret == nil {
			dirs[v.Name] = t.TempDir()
			for name, text := range find[*core.ConfigMap](t, v.ConfigMap.Name).Data {
				files[filepath.Join(dirs[v.Name], name)] = text
			}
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
