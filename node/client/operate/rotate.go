package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/settings"
)

// settle is how long the nodes use a new key before they refuse the old one. Gossip spreads their new certificates meanwhile.
const settle = 5 * time.Second

var stepNames = map[settings.Step]string{
	settings.Accepted: "all nodes accept the new %s", settings.Used: "all nodes use the new %s", settings.Dropped: "all nodes have retired the old %s",
}

// Rotate replaces keys, or finishes an interrupted rotation. With compromised, tokens of the old key stop working.
func (m Mesh) Rotate(ctx context.Context, kinds []settings.Kind, compromised bool) error {
	o, err := m.Newest(ctx)
	if err != nil {
		return err
	}
	if o.Rotation == nil { // fail before anything has changed
		nodes, err := m.converge(ctx, o)
		if err = errors.Join(err, checkRotatable(nodes, &settings.Rotation{Kinds: kinds})); err != nil {
			return err
		}
	}
	if o, err = m.do(ctx, settings.Command{Rotate: &settings.Rotation{Kinds: kinds, Compromised: compromised}}); err != nil {
		return err
	}
	return m.finishRotation(ctx, o)
}

// checkRotatable returns an error if a rotation would cut a node off.
func checkRotatable(nodes []Node, r *settings.Rotation) (err error) {
	kindOf := map[string]settings.Kind{"tokens": settings.Token, "gossip": settings.Gossip, "tls": settings.CA}
	for _, n := range nodes {
		own := slices.DeleteFunc(slices.Clone(n.Settings.OwnKeys), func(key string) bool { return !slices.Contains(r.Kinds, kindOf[config.Section(key)]) })
		var why string
		switch {
		case !n.State.Up() && r.Closed() && r.Step == settings.Begun:
			why = "is not running, and would still trust the compromised node: start it or remove it"
		case !n.State.Up():
		case n.Settings.Mode == settings.Older:
			why = "runs an earlier release: upgrade it"
		case n.Settings.Mode == settings.Files:
			why = "is configured by its own files, and would not get the new key: replace it with an invited node"
		case len(own) > 0:
			why = "has " + strings.Join(own, ", ") + " in its own settings: delete that, and reload the node"
		}
		if why != "" {
			err = errors.Join(err, fmt.Errorf("%s %s, and repeat this command", n.ID, why))
		}
	}
	return err
}

func (m Mesh) finishRotation(ctx context.Context, o settings.Overview) error {
	var last settings.Rotation
	for o.Rotation != nil {
		last = *o.Rotation
		nodes, err := m.converge(ctx, o)
		if err = errors.Join(err, checkRotatable(nodes, &last)); err == nil {
			err = m.reloadLogs(ctx, nodes)
		}
		if err != nil {
			return err
		}
		if name, ok := stepNames[last.Step]; ok {
			m.printf("Step %d of %d: "+name+".", last.Step, settings.Dropped, describeKeys(last.Kinds))
		}
		if last.Step == settings.Used {
			wait.Sleep(ctx, settle)
		}
		if o, err = m.do(ctx, settings.Command{Advance: &last}); err != nil {
			return err
		}
	}
	if slices.Contains(last.Kinds, settings.Token) && last.Compromised {
		m.printf("Tokens and links of the old key no longer work. `rotunda console` prints new links.")
	} else if slices.Contains(last.Kinds, settings.Token) {
		m.printf("Tokens of the old key stay valid until they expire, for at most %.0f days.", settings.TokenGrace.Hours()/24)
	}
	if slices.Contains(last.Kinds, settings.CA) {
		m.printf("Earlier invitations and pool tokens admit no new machines. Replace those of your pools with `rotunda invite --pool`.")
	}
	m.printf("Existing backups have the old keys. Write a new one with `rotunda backup`.")
	return nil
}

func describeKeys(kinds []settings.Kind) string {
	if len(kinds) > 1 {
		return "keys"
	}
	return map[settings.Kind]string{settings.Token: "token key", settings.Gossip: "gossip key", settings.CA: "CA"}[kinds[0]]
}

// reloadLogs makes the control log load changed CAs, on one node at a time so that it keeps its quorum.
func (m Mesh) reloadLogs(ctx context.Context, nodes []Node) error {
	for _, n := range nodes {
		if !n.Settings.OldTrust || !n.State.Up() {
			continue
		}
		m.printf("Reloading the control log on %s.", n.ID)
		err := poll(ctx, stepTimeout, func() string {
			if status, err := m.order(ctx, n.ID, settings.Order{Trust: true}); err != nil || status.OldTrust || status.Mode == settings.Older {
				return fmt.Sprintf("the control log on %s has not loaded the CAs; see that node's log, and repeat the command", n.ID)
			}
			return ""
		})
		if err != nil {
			return err
		}
	}
	return nil
}
