package guard

import (
	"fmt"
	"strings"
	"testing"
)

var engineCommands = map[string]string{
	"/usr/bin/docker run --rm --name db postgres":                       "[/usr/bin/docker] [db]",
	"docker -H unix:///run/d.sock container run --name=db i --name two": "[docker -H unix:///run/d.sock] [db]",
	"podman start -a db web":                                            "[podman] [db web]",
	"/bin/sh -c docker rm db; docker run --name db postgres":            "[docker] [db]",
	"/bin/sh -c docker start db && logger started":                      "[docker] [db]",
	"docker compose -f /srv/app.yml up -d":                              "[docker compose -f /srv/app.yml] []",
	"/usr/local/bin/docker-compose up":                                  "[/usr/local/bin/docker-compose] []",
	"nerdctl run postgres":                                              "nameless",
	"docker run --name $NAME postgres":                                  "nameless",
	"docker pull postgres":                                              "none",
	"/usr/bin/dockerd run":                                              "none",
}

func TestContainersOf(t *testing.T) {
	for line, want := range engineCommands {
		got := "none"
		if c, is := containersOf(strings.Fields(line)); is && c.nameless() {
			got = "nameless"
		} else if is {
			got = fmt.Sprint(c.engine, c.names)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

// The engine's command is run with ps, stop or kill behind it. It must not have kept the verb that starts a container.
func FuzzContainersOf(f *testing.F) {
	for line := range engineCommands {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		c, is := containersOf(strings.Fields(line))
		if engine := " " + strings.Join(c.engine, " ") + " "; is && (len(c.engine) == 0 || strings.Contains(engine, " run ") || strings.Contains(engine, " up ")) {
			t.Errorf("the engine is %q", c.engine)
		}
	})
}

func TestServicesThatComposeStarts(t *testing.T) {
	var project []container
	for service, needs := range map[string]string{"web": "db:service_started:false", "db": "", "tools": ""} {
		var one container
		one.Config.Labels = map[string]string{"com.docker.compose.service": service, "com.docker.compose.depends_on": needs}
		project = append(project, one)
	}
	for line, want := range map[string]string{
		"up -d": "[db new web]", "up -d web": "[web db]", "up --no-deps web": "[web]", "up new": "[new]", "up tools": "[tools]",
		"up --exit-code-from web": "[db new web]", "up -d >/dev/null": "[db new web]",
	} {
		c, _ := containersOf(strings.Fields("docker compose " + line))
		if got := fmt.Sprint(c.services([]string{"db", "new", "web"}, project)); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
