package config

import (
	"strings"
	"testing"

	"rotunda"
)

// Valid but suspicious settings produce a warning that suggests a fix.
func TestWarnings(t *testing.T) {
	nodes := func(ids ...rotunda.NodeID) (all []ControlNode) {
		for _, id := range ids {
			all = append(all, ControlNode{ID: id, Peer: string(id) + ":1", Client: string(id) + ":2"})
		}
		return all
	}
	for name, tc := range map[string]struct {
		seeds []string
		log   Log
		want  string
	}{
		"alone":               {nil, Log{}, ""},
		"its own seed":        {[]string{"192.0.2.7:7946"}, Log{}, ""},
		"seeds and no log":    {[]string{"192.0.2.7:7946", "192.0.2.8:7946"}, Log{}, `log: {control: [{id: fra-1, client: "192.0.2.7:2379"}]}`},
		"seeds and a log":     {[]string{"192.0.2.8:7946"}, Log{Control: nodes("b")}, ""},
		"seeds and an etcd":   {[]string{"192.0.2.8:7946"}, Log{Endpoints: []string{"h:1"}}, ""},
		"two control nodes":   {nil, Log{Control: nodes("a", "b")}, "2 nodes, which tolerate no more failures than 1"},
		"three control nodes": {nil, Log{Control: nodes("a", "b", "c")}, ""},
	} {
		c := Config{ID: "fra-1", Host: "192.0.2.7", Gossip: Gossip{Seeds: tc.seeds}, Log: tc.log}.WithDefaults()
		got := strings.Join(c.Warnings(), "\n")
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

// Endpoints are accepted with or without a scheme. Their TLS files are accepted only if endpoints are set.
func TestEndpoints(t *testing.T) {
	for log, want := range map[string]string{
		"{endpoints: ['etcd-1.example.org:2379', 'https://etcd-2.example.org:2379', 'http://10.0.0.3:2379']}": "",
		"{endpoints: ['http://127.0.0.1:2379/']}":                                                             "",
		"{endpoints: ['h:1'], ca: ca.crt, cert: node.crt, key: node.key}":                                     "",
		"{endpoints: ['ftp://h:1']}":                                                                          "log.endpoints[0]",
		"{endpoints: ['https://h']}":                                                                          "log.endpoints[0]",
		"{endpoints: ['h:1'], cert: ca.crt}":                                                                  "log.cert and log.key must be set together",
		"{ca: ca.crt}":                                                                                        "log.endpoints: required",
		"{endpoints: ['h:1'], ca: other.crt}":                                                                 "log.ca",
	} {
		_, err := Load(folder(t, good+"log: "+log+"\n"), nil, nil)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", log, err, want)
		}
	}
}

func TestVoters(t *testing.T) {
	for value, want := range map[string]int{"0": 3, "3": 3, "5": 5, "7": 7, "1": 0, "4": 0, "9": 0, "-3": 0} {
		c, err := Load(folder(t, good+"log: {grow: true, voters: "+value+"}\n"), nil, nil)
		if (err != nil) != (want == 0) || err == nil && c.Log.VotersWanted() != want {
			t.Errorf("log.voters %s: got %d and %v, want %d", value, c.Log.VotersWanted(), err, want)
		}
	}
	if text, err := (Config{Log: Log{Grow: true}}).WithDefaults().YAML(); err != nil || strings.Contains(string(text), "voters") {
		t.Errorf("the default is written out, so surplus voters would be removed: %v\n%s", err, text)
	}
}
