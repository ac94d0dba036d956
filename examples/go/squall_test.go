package orders

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// cluster is a running `squall serve`.
type cluster struct {
	BootstrapServers string `json:"bootstrap_servers"`
	Control          string `json:"squall_control"`
}

// startCluster serves a scenario until the test ends. A finding or a fault without an effect then fails the test.
func startCluster(t *testing.T, scenario string) cluster {
	t.Helper()
	folder, err := os.MkdirTemp("", "squall-")
	must(t, err)
	ready, bundle := filepath.Join(folder, "ready.json"), filepath.Join(folder, "bundle.json")
	// With --timeout the cluster ends even if the test is killed.
	squall := exec.Command("squall", "serve", scenario, "--json", "--ready-file", ready, "--bundle", bundle, "--timeout", "10m")
	var report, log bytes.Buffer
	squall.Stdout, squall.Stderr = &report, &log
	must(t, squall.Start())
	exited := make(chan error, 1)
	go func() { exited <- squall.Wait() }()
	addresses, err := os.ReadFile(ready)
	for ; err != nil; addresses, err = os.ReadFile(ready) {
		select {
		case <-exited:
			t.Fatalf("squall did not start: %s%s", &report, &log)
		case <-time.After(10 * time.Millisecond):
		}
	}
	t.Cleanup(func() {
		_ = squall.Process.Signal(os.Interrupt) // it may have exited already
		err := <-exited
		reportFindings(t, report.Bytes())
		if err != nil || t.Failed() {
			t.Fatalf("%sreplay: squall replay %s", &log, bundle)
		}
		must(t, os.RemoveAll(folder))
	})
	var started cluster
	must(t, json.Unmarshal(addresses, &started))
	return started
}

// ctl runs `squall ctl`, as in "inject crash node=broker.1" or "heal".
func (c cluster) ctl(t *testing.T, command string) {
	t.Helper()
	ctl := exec.Command("squall", strings.Fields("ctl "+command)...)
	ctl.Env = append(os.Environ(), "SQUALL_CONTROL="+c.Control)
	if output, err := ctl.CombinedOutput(); err != nil {
		t.Fatalf("%s%v", output, err)
	}
}

func reportFindings(t *testing.T, report []byte) {
	var result struct {
		Findings    []struct{ Check, What string }
		Gates       []string // why the run is inconclusive
		Application struct {
			IdleFaults []string `json:"idle_faults"`
		}
	}
	if err := json.Unmarshal(report, &result); err != nil {
		t.Errorf("squall wrote no result: %v", err)
	}
	for _, finding := range result.Findings {
		t.Errorf("%s: %s", finding.Check, finding.What)
	}
	for _, reason := range append(result.Application.IdleFaults, result.Gates...) {
		t.Error(reason)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
