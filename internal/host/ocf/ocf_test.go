package ocf_test

import (
	"slices"
	"testing"

	"github.com/solovip/solovip/internal/host/ocf"
)

// A name must not lead out of the directory of the agents.
func TestNamed(t *testing.T) {
	for name, path := range map[string]string{
		"heartbeat:Filesystem": "/usr/lib/ocf/resource.d/heartbeat/Filesystem", "ocf:heartbeat:aws-vpc-move-ip": "/usr/lib/ocf/resource.d/heartbeat/aws-vpc-move-ip",
		"Filesystem": "", "..:sh": "", "heartbeat:../../x": "", "lsb:heartbeat:x": "", "heartbeat:": "",
	} {
		if a, ok := ocf.Named(name); ok != (path != "") || ok && a.Path() != path {
			t.Errorf("%s: %s, %t; want %q", name, a.Path(), ok, path)
		}
	}
}

func TestParametersStayText(t *testing.T) {
	env := ocf.Agent{Type: "x", Promotable: true, Parameters: []ocf.Parameter{{Name: "options", Value: "a=b $(c) 'd'"}}}.Env("disk")
	if !ocf.IsEnv(env) || !slices.Contains(env, "OCF_RESKEY_options=a=b $(c) 'd'") || !slices.Equal(ocf.Given(env), []string{"options"}) {
		t.Errorf("%q", env)
	}
}

const metaData = `<?xml version="1.0" encoding="ISO-8859-1"?><!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="x"><longdesc>this & that</longdesc>
<parameters><parameter name="device" required="1"/><parameter name="options" required="0"/></parameters>
<actions><action name="start"/><action name="promote"/></actions></resource-agent>`

func TestDescribe(t *testing.T) {
	d, err := ocf.Describe([]byte(metaData))
	if err != nil || !slices.Equal(d.Parameters, []string{"device", "options"}) || !slices.Equal(d.Required, []string{"device"}) || !slices.Equal(d.Actions, []string{"start", "promote"}) {
		t.Errorf("%+v, %v", d, err)
	}
	if _, err := ocf.Describe([]byte("usage: x start|stop")); err == nil {
		t.Error("a usage counts as meta-data")
	}
}

func FuzzDescribe(f *testing.F) {
	f.Add([]byte(metaData))
	f.Fuzz(func(t *testing.T, text []byte) {
		if d, _ := ocf.Describe(text); len(d.Required) > len(d.Parameters) {
			t.Errorf("%+v requires what it has not", d)
		}
	})
}
