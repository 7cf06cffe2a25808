// Package demo runs the demonstration room of "rotunda up --demo": two synthetic speakers who repeat a captioned
// conversation, and a few simulated listeners.
//
// The speakers and listeners are those of package participant, so they use only the public API, and they move to
// another node if theirs fails or is drained.
package demo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/source"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/opus"
)

const (
	startTimeout = 15 * time.Second       // until both speakers are connected
	callTimeout  = 2 * time.Second        // of a caption or a reaction, and of ending the room
	linePause    = 400 * time.Millisecond // between two lines
	loopPause    = 2 * time.Second        // added after the last line
	reactionMean = 4 * time.Second        // mean interval between the reactions of the whole audience

	// externalID marks demonstration rooms, so that a later run finds them.
	externalID  = "rotunda-up-demo"
	title       = "Demonstration: how Rotunda works"
	description = "The voices are synthetic, and the listeners are simulated. You cannot speak here, but you can start your own room."
)

var (
	speakerNames  = []string{"Ada", "Ben"} // the first is the host
	listenerNames = []string{"Chidi", "Dana", "Emil", "Farah", "Goro", "Hana"}
	reactions     = []string{"👏", "❤️", "👍", "🎉"}

	// The clients outlast any outage. Their logs are discarded, because the nodes report the same failures.
	placement = participant.Placement{RetryFor: 365 * 24 * time.Hour}
	discard   = slog.New(slog.DiscardHandler)
)

// Options configure Run.
type Options struct {
	Cores     []string                           // URLs of the core nodes; at least one
	Edges     []string                           // URLs of the edges
	Transport http.RoundTripper                  // sends all HTTP requests
	Sign      func(token.Claims) (string, error) // signs a token that the nodes accept
	Started   func(rotunda.RoomID)               // called once, when both speakers are connected
}

type demo struct {
	Options
	room rotunda.RoomID
}

// Run erases the demonstration rooms of earlier runs, creates a new one and plays the conversation in a loop. It returns
// nil when ctx ends, and an error if a speaker cannot continue, for example after a ban. In both cases it ends the room.
func Run(ctx context.Context, o Options) (err error) {
	defer func() {
		if ctx.Err() != nil {
			err = nil
		}
	}()
	script, err := loadScript()
	if err != nil {
		return err
	}
	d := &demo{Options: o}
	operator, err := d.signIn(token.Claims{User: "demo", Name: "Demonstration", Operator: true})
	if err != nil {
		return err
	}
	if err := d.createRoom(ctx, operator); err != nil {
		return err
	}
	defer func() { // if this fails, the room ends by its policy
		_ = d.call(context.WithoutCancel(ctx), operator, http.MethodPost, "/end", nil)
	}()
	return d.play(ctx, script)
}

// claimsOf returns the claims of a speaker or a listener.
func claimsOf(name string) token.Claims {
	return token.Claims{User: rotunda.UserID("demo-" + strings.ToLower(name)), Name: name}
}

// signIn returns a client for the first core node.
func (d *demo) signIn(claims token.Claims) (*api.Client, error) {
	signed, err := d.Sign(claims)
	c := api.Connect(api.Target{Base: d.Cores[0], Token: signed, Transport: d.Transport})
	c.User = claims.User
	for _, base := range d.Cores {
		c.Trust(base)
	}
	return c, err
}

// target returns the room at one node, for the user of c.
func (d *demo) target(c *api.Client, base string) api.Target {
	return api.Target{Base: base, Room: d.room, Token: c.Token(), Transport: d.Transport}
}

// call sends a request about the room to one core node after another, in random order, until one accepts it or callTimeout has passed.
func (d *demo) call(ctx context.Context, c *api.Client, method, path string, body any) (err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for _, i := range rand.Perm(len(d.Cores)) {
		if err = c.At(d.Cores[i]).Call(ctx, method, api.RoomPath(d.room, path), body, nil); err == nil {
			break
		}
	}
	return err
}

// createRoom replaces the rooms of earlier runs with a new one.
func (d *demo) createRoom(ctx context.Context, operator *api.Client) error {
	var earlier struct{ Rooms []struct{ ID rotunda.RoomID } }
	if err := operator.Call(ctx, http.MethodGet, "/v1/rooms?externalId="+externalID, nil, &earlier); err != nil {
		return fmt.Errorf("list earlier rooms: %w", err)
	}
	for _, r := range earlier.Rooms {
		if err := operator.Call(ctx, http.MethodDelete, api.RoomPath(r.ID, ""), nil, nil); err != nil && !api.HasStatus(err, http.StatusNotFound) {
			return fmt.Errorf("erase the earlier room %s: %w", r.ID, err)
		}
	}
	claims := claimsOf(speakerNames[0])
	claims.Create, claims.Bot = true, true
	host, err := d.signIn(claims)
	if err != nil {
		return err
	}
	var v room.View
	err = host.Call(ctx, http.MethodPost, "/v1/rooms", map[string]any{
		"title": title, "description": description, "language": "en", "visibility": "public", "externalId": externalID,
		"policy": map[string]any{"requests": "closed", "questions": "off"}, // no host is there to answer
	}, &v)
	if err != nil {
		return fmt.Errorf("create the room: %w", err)
	}
	d.room = v.ID
	return nil
}

// speaker is a synthetic speaker.
type speaker struct {
	client *api.Client
	audio  *io.PipeWriter // accepts consecutive Ogg Opus files
}

// play runs the speakers and the listeners until ctx ends or a speaker stops.
func (d *demo) play(ctx context.Context, script []line) error {
	var clients []*api.Client
	for i, name := range slices.Concat(speakerNames, listenerNames) {
		claims := claimsOf(name)
		if i < len(speakerNames) {
			claims.Room, claims.Caption, claims.Bot = d.room, true, true
		}
		if i == 1 {
			claims.Role = rotunda.Speaker
		}
		c, err := d.signIn(claims)
		if err != nil {
			return err
		}
		clients = append(clients, c)
	}
	g, gctx := errgroup.WithContext(ctx)
	var speakers []speaker
	for i, c := range clients[:len(speakerNames)] {
		r, w := io.Pipe()
		speakers = append(speakers, speaker{c, w})
		g.Go(func() error {
			defer r.Close()
			return fmt.Errorf("the speaker %s stopped: %w", speakerNames[i], d.speak(gctx, c, d.Cores[i%len(d.Cores)], r))
		})
	}
	g.Go(func() error { d.runAudience(gctx, clients[len(speakerNames):]); return nil })
	g.Go(func() error {
		if err := d.awaitSpeakers(gctx, speakers); err != nil {
			return err
		}
		d.Started(d.room)
		d.converse(gctx, speakers, script)
		return nil
	})
	return g.Wait()
}

// speak sends the files that arrive on audio until ctx ends. It always returns an error.
func (d *demo) speak(ctx context.Context, c *api.Client, base string, audio io.Reader) error {
	var header bytes.Buffer // Speak does not connect before it has read a header
	if _, err := opus.NewWriter(&header); err != nil {
		return err
	}
	err := participant.Speak(ctx, participant.SpeakOptions{
		At: d.target(c, base), Source: source.Options{File: "-", Stdin: io.MultiReader(&header, audio)}, Placement: placement, Log: discard,
	})
	return cmp.Or(err, ctx.Err(), io.ErrUnexpectedEOF)
}

// awaitSpeakers waits until all speakers are connected and unmuted.
func (d *demo) awaitSpeakers(ctx context.Context, speakers []speaker) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := speakers[0].client.Watch(ctx, d.room, api.Events{Changed: func(v room.View) (more bool, err error) {
		for _, s := range speakers {
			p := v.Participants[s.client.User]
			more = more || !p.Live || p.Muted
		}
		return more, nil
	}})
	if err != nil {
		return fmt.Errorf("wait for the speakers: %w", err)
	}
	return nil
}

// converse plays the script in a loop until ctx ends. A line's caption is partial while the line is spoken, and then final.
func (d *demo) converse(ctx context.Context, speakers []speaker, script []line) {
	for n := 0; ; n++ {
		l := script[n%len(script)]
		s, end := speakers[l.speaker], time.Now().Add(l.duration)
		post := caption.Post{ID: strconv.Itoa(n), Speaker: s.client.User, Text: l.text, Partial: true}
		send := func() { // the conversation continues without a caption that no node accepts
			_ = d.call(ctx, s.client, http.MethodPost, "/captions", map[string][]caption.Post{"lines": {post}})
		}
		if _, err := s.audio.Write(l.audio); err != nil {
			return // the speaker has stopped, and reports why
		}
		send()
		if !wait.Sleep(ctx, time.Until(end)) {
			return
		}
		post.Partial, post.DurationMs = false, int(l.duration.Milliseconds())
		send()
		if end = end.Add(linePause); (n+1)%len(script) == 0 {
			end = end.Add(loopPause)
		}
		if !wait.Sleep(ctx, time.Until(end)) {
			return
		}
	}
}

// runAudience spreads the listeners over all nodes, and sends their reactions until ctx ends. A listener who is removed
// or banned does not return.
func (d *demo) runAudience(ctx context.Context, listeners []*api.Client) {
	var all sync.WaitGroup
	nodes := slices.Concat(d.Cores, d.Edges)
	for i, c := range listeners {
		listening, stop := context.WithCancel(ctx)
		all.Go(func() {
			defer stop()
			_, _ = participant.Listen(listening, participant.ListenOptions{At: d.target(c, nodes[i%len(nodes)]), Placement: placement, Log: discard})
		})
		all.Go(func() {
			for wait.Sleep(listening, rand.N(2*reactionMean*time.Duration(len(listeners)))) {
				_ = d.call(listening, c, http.MethodPost, "/reactions", map[string]string{"emoji": reactions[rand.N(len(reactions))]}) // a lost reaction does not matter
			}
		})
	}
	all.Wait()
}
