package deploy

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/solovip/solovip/config"
	"github.com/solovip/solovip/internal/testing/cable"
)

// read validates each document of a YAML file with a JSON schema, and decodes them into the values.
//
// schemas.sh gets the schemas.
func read(t *testing.T, schema, file string, into ...any) {
	t.Helper()
	const program = `
import json, sys, jsonschema, yaml
schema = json.load(open(sys.argv[1]))
validator = jsonschema.validators.validator_for(schema)(schema)
documents = list(yaml.safe_load_all(sys.stdin))
errors = [f"{e.json_path}: {e.message}" for d in documents for e in validator.iter_errors(d)]
print(json.dumps(documents))
sys.exit("\n".join(errors) or 0)`
	const python = "/usr/bin/python3" // Debian's packages are for this one
	if err := exec.CommandContext(t.Context(), python, "-c", "import jsonschema, yaml").Run(); err != nil {
		cable.Missing(t, "needs the packages python3-jsonschema and python3-yaml: %v", err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	schema = filepath.Join(cache, "solovip", "schemas", schema)
	if _, err := os.Stat(schema); err != nil {
		cable.Missing(t, "run deploy/schemas.sh: %v", err)
	}
	text, err := os.ReadFile(file) // not by the program: go test has to notice changes
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), python, "-c", program, schema)
	cmd.Stdin = bytes.NewReader(text)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", file, err, &stderr)
	}
	var documents []json.RawMessage
	if err := json.Unmarshal(out, &documents); err != nil || len(documents) != len(into) {
		t.Fatalf("%s: %d documents, %v: want %d", file, len(documents), err, len(into))
	}
	for i, d := range documents {
		if err := json.Unmarshal(d, into[i]); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

// loadText loads a configuration from another file, as a host that has it in /etc/solovip.
func loadText(t *testing.T, text string) *config.Config {
	t.Helper()
	dir := t.TempDir()
	cluster := "cluster edge {\n node a 10.0.0.11\n node b 10.0.0.12\n witness w 10.0.0.13\n key_file /etc/solovip/mesh.key\n}\n"
	for name, text := range map[string]string{"solovip.conf": text, "cluster.conf": cluster} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(filepath.Join(dir, "scripts"), os.DirFS("examples/cloud/scripts")); err != nil {
		t.Fatal(err)
	}
	return load(t, dir, "solovip.conf")
}

func TestCompose(t *testing.T) {
	var file struct {
		Services map[string]struct {
			Command []string
			Network string   `json:"network_mode"`
			Caps    []string `json:"cap_add"`
		}
	}
	read(t, "compose.json", "container/compose.yaml", &file)
	for _, name := range []string{"node", "witness"} {
		if s := file.Services[name]; s.Network != "host" || len(s.Command) != 1 || s.Command[0] != name {
			t.Errorf("service %s: %+v", name, s)
		}
	}
}

func TestKubernetes(t *testing.T) {
	var configuration struct{ Data map[string]string }
	read(t, "kubernetes.json", "kubernetes/solovip.yaml", &configuration, &struct{}{})
	cfg := loadText(t, configuration.Data["solovip.conf"])
	if len(cfg.Instances) != 1 || cfg.Cluster == nil || len(cfg.Cluster.Nodes) != 3 {
		t.Errorf("%d instances, cluster %+v", len(cfg.Instances), cfg.Cluster)
	}
}

func TestCloudInit(t *testing.T) {
	var data struct {
		Files []struct{ Path, Content string } `json:"write_files"`
	}
	read(t, "cloud-init.json", "cloud-init/user-data.yaml", &data)
	if len(data.Files) == 0 || data.Files[0].Path != "/etc/solovip/solovip.conf" {
		t.Fatalf("files %+v", data.Files)
	}
	if cfg := loadText(t, data.Files[0].Content); len(cfg.Instances) != 1 || len(cfg.Guards) != 1 {
		t.Errorf("%d instances, %d guards", len(cfg.Instances), len(cfg.Guards))
	}
}
