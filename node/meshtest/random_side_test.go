package meshtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/rooms"
)

const (
	// sideLength is how long the users of the side room stay. It covers the start of all faults.
	sideLength = faultsBeginWithin + 10*time.Second
	storyBots  = 10
)

// sideRoom is a room with a feature that the main room lacks. Each story has one, because all of them together are too slow.
type sideRoom struct {
	*story
	id                  rotunda.RoomID
	owner, guest, other *User
	users               *group

	mu    sync.Mutex
	heard []*session
}

// sideFeatures lists the functions that set up a side room. Each returns the check to run after the last fault.
var sideFeatures = []func(*sideRoom) (check func()){(*sideRoom).backstage, (*sideRoom).separateVoices, (*sideRoom).interpretation, (*sideRoom).loudCaller}

func (s *story) openSideRoom() (check func()) {
	at := s.anyServer(s.random).Node()
	side := &sideRoom{story: s, owner: s.users["owner"].At(at), guest: s.users["guest"].At(at), other: s.users["other"].At(at), users: s.newGroup()}
	checkFeature := pick(s.random, sideFeatures)(side)
	checkSegments := side.hearSegments()
	s.printLog(side.id)
	timer := time.AfterFunc(sideLength, side.users.cancel)
	return func() {
		timer.Stop()
		side.users.stop()
		checkFeature()
		checkSegments()
	}
}

func (s *sideRoom) path(suffix string) string { return api.RoomPath(s.id, suffix) }

// try sends a request to a random node, and reports whether it has succeeded.
func (s *sideRoom) try(ctx context.Context, r *rand.Rand, u *User, method, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return u.At(s.anyServer(r).Node()).Call(ctx, method, s.path(path), nil, nil) == nil
}

func (s *sideRoom) end() { s.endRoom(s.id, s.owner, s.guest, s.other) }

// keepSending opens one microphone session after another for u at random nodes, and calls send with each.
func (s *sideRoom) keepSending(u *User, send func(context.Context, *rtc.Publisher)) {
	s.users.start(func(ctx context.Context, r *rand.Rand) {
		for ok := true; ok; ok = wait.Sleep(ctx, time.Second) {
			at := s.anyServer(r)
			dialing, cancel := context.WithTimeout(ctx, requestTimeout)
			publisher, err := rtc.DialPublisher(dialing, u.At(at.Node()).session(s.id, "/whip"))
			if cancel(); err == nil {
				sending, cancel := at.whileStaying(ctx)
				send(sending, publisher)
				cancel()
				hangUp(ctx, publisher.Close)
			}
		}
	})
}

// keepSpeaking makes u send a voice. The returned function changes the voice.
func (s *sideRoom) keepSpeaking(u *User, v Voice) (change func(Voice)) {
	speaker := u.newSpeaker(v, Habits{})
	s.keepSending(u, func(ctx context.Context, publisher *rtc.Publisher) {
		speaker.from = time.Since(speaker.began).Truncate(rotunda.FrameDuration)
		_ = speaker.send(ctx, publisher, math.MaxInt64) // faults end sessions
	})
	return speaker.SetVoice
}

// keepListening opens one short session after another for u at random nodes.
func (s *sideRoom) keepListening(u *User) {
	s.users.start(func(ctx context.Context, r *rand.Rand) {
		for wait.Sleep(ctx, time.Second) {
			at := s.anyServer(r)
			heard := &session{node: at.ID}
			listening, cancel := context.WithTimeout(ctx, between(r, 2*time.Second, requestTimeout))
			player, err := rtc.DialPlayer(listening, u.At(at.Node()).session(s.id, "/whep"), func(p rtc.Received) {
				s.mu.Lock()
				defer s.mu.Unlock()
				if p.Payload = bytes.Clone(p.Payload); len(heard.packets) == 0 {
					s.heard = append(s.heard, heard)
				}
				heard.packets = append(heard.packets, p)
			})
			if err == nil {
				<-listening.Done()
				hangUp(ctx, player.Close)
			}
			cancel()
		}
	})
}

// decodeHeard returns the audio of each session of keepListening, by a description of the session.
func (s *sideRoom) decodeHeard(channels int) map[string][]float32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string][]float32{}
	for _, heard := range s.heard {
		decoder, err := opus.Codecs().NewDecoder(channels)
		s.check(err)
		name := fmt.Sprintf("the session on %s from %s", heard.node, clock(heard.packets[0].Arrival))
		var samples [2 * opus.SamplesMax]float32
		for _, p := range heard.ordered() {
			if n, err := decoder.Decode(p.Payload, samples[:channels*opus.SamplesMax]); err == nil {
				all[name] = append(all[name], samples[:channels*n]...)
			}
		}
	}
	return all
}

// decodeReplay returns the audio of a file of the replay, which is empty if nothing was recorded.
func (s *sideRoom) decodeReplay(path string) []float32 {
	status, body := s.fetchAs(s.owner, s.anyServer(s.random), s.path(path))
	if status != http.StatusOK {
		return nil
	}
	audio, err := opus.DecodeFile(bytes.NewReader(body), 1000*pcm.Rate)
	s.check(err)
	return audio
}

// numbered returns the symbols of v whose numbers could be decoded from the audio.
func numbered(v Voice, audio []float32) []Symbol {
	return slices.DeleteFunc(v.Hear(audio), func(symbol Symbol) bool { return symbol.Number < 0 })
}

// backstage checks invariant 7. The owner sends one test signal backstage, and switches to another before starting the room.
func (s *sideRoom) backstage() (check func()) {
	const secret, public = HighVoice, MiddleVoice
	s.id = s.owner.CreateRoomWith(fmt.Sprintf(`{"title":"Later","startsAt":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339)))
	s.owner.Expect(http.StatusOK, http.MethodPut, s.path("/backstage"), "")
	s.owner.Expect(http.StatusOK, http.MethodPost, s.path("/recording"), "")
	changeVoice := s.keepSpeaking(s.owner, secret)
	s.keepListening(s.other)
	s.users.start(func(ctx context.Context, r *rand.Rand) {
		wait.Sleep(ctx, between(r, 5*time.Second, faultsBeginWithin))
		changeVoice(public)
		from := time.Now()
		for !s.try(ctx, r, s.owner, http.MethodPost, "/start") && wait.Sleep(ctx, time.Second) {
		}
		state := room.New(s.id)
		for _, e := range s.events(s.id) {
			if state.Apply(e); e.Is[room.EventStarted]() {
				s.history.mu.Lock()
				s.sideStart, s.sideHome = period{from, time.Now()}, state.Home
				s.history.mu.Unlock()
			}
		}
	})
	return func() {
		s.end()
		audio := s.decodeHeard(1)
		if len(audio) == 0 && !s.isDisturbed(s.began, unreachable|logDown) {
			s.t.Error("no listener has heard the side room after its start")
		}
		audio["the replay"] = s.decodeReplay("/recording.opus")
		for name, samples := range audio {
			if leaked := numbered(secret, samples); len(leaked) > 0 {
				s.t.Errorf("%s has %d frames from the backstage, the first at %v", name, len(leaked), leaked[0].At)
			}
		}
	}
}

// separateVoices checks invariant 8. The log must list a bot before that bot receives a separate voice.
func (s *sideRoom) separateVoices() (check func()) {
	s.id = s.owner.CreateRoom()
	s.keepSpeaking(s.owner, MiddleVoice)
	var served atomic.Int32
	s.users.start(func(ctx context.Context, r *rand.Rand) {
		for i := 0; i < storyBots && wait.Sleep(ctx, between(r, time.Second, sideLength/storyBots*2)); i++ {
			bot, at := s.story.users[fmt.Sprint("bot", i)], s.anyServer(r)
			if s.receivesVoice(ctx, bot.At(at.Node())) {
				if served.Add(1); !s.hasListed(bot.User) {
					s.t.Errorf("%s: %s receives separate voices on %s, but the room's log does not say so", clock(time.Now()), bot.User, at.ID)
				}
			}
		}
	})
	return func() {
		if s.end(); served.Load() == 0 && !s.isDisturbed(s.began, unreachable|logDown) {
			s.t.Error("no bot has received a separate voice")
		}
	}
}

// receivesVoice opens an audio socket, and reports whether it receives a separate voice.
func (s *sideRoom) receivesVoice(ctx context.Context, bot *User) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, bot.URL(s.path("/audio?pin&receive=speakers&token="+bot.Token())), &websocket.DialOptions{HTTPClient: bot.HTTP})
	if err != nil {
		return false
	}
	defer func() { _ = conn.CloseNow() }()
	for {
		var msg socketMessage
		if _, b, err := conn.Read(ctx); err != nil || json.Unmarshal(b, &msg) != nil || msg.Event == "media" {
			return msg.Event == "media"
		}
	}
}

// hasListed reports whether the room's log has at any time said that a bot receives separate voices.
func (s *sideRoom) hasListed(bot rotunda.UserID) bool {
	state := room.New(s.id)
	return slices.ContainsFunc(s.events(s.id), func(e room.Event) bool {
		state.Apply(e)
		return state.View().Bots[bot].SeparateVoices
	})
}

// interpretation checks invariant 9. The guest speaks and the other user interprets. One of them may withdraw during the faults.
func (s *sideRoom) interpretation() (check func()) {
	const interpreted = HighVoice
	s.id = s.owner.CreateRoom()
	s.owner.Expect(http.StatusOK, http.MethodPut, s.path("/languages/es"), "")
	s.owner.Expect(http.StatusOK, http.MethodPost, s.path("/recording"), "")
	s.owner.Expect(http.StatusOK, http.MethodPut, s.path("/interpreters/"+s.other.ID()), `{"language":"es"}`)
	s.other.Expect(http.StatusOK, http.MethodPost, s.path("/invitations/"+s.other.ID()+"/accept"), "")
	s.guest.JoinStage(s.id, s.owner)
	for _, u := range []*User{s.guest, s.other} {
		u.Expect(http.StatusOK, http.MethodPut, s.path("/recording/agreement"), "")
	}
	s.keepSpeaking(s.guest, MiddleVoice)
	s.owner.AwaitSpeaker(s.id, s.guest)
	s.keepSpeaking(s.other, interpreted)
	withdrawing := pick(s.random, []*User{nil, s.guest, s.other})
	var withdrawn atomic.Bool
	s.users.start(func(ctx context.Context, r *rand.Rand) {
		if withdrawing != nil && wait.Sleep(ctx, between(r, 5*time.Second, faultsBeginWithin)) {
			withdrawn.Store(s.try(ctx, r, withdrawing, http.MethodDelete, "/recording/agreement"))
		}
	})
	return func() {
		s.end()
		if withdrawing != nil && !withdrawn.Load() {
			withdrawing.At(s.anyServer(s.random).Node()).Expect(http.StatusOK, http.MethodDelete, s.path("/recording/agreement"), "")
			time.Sleep(enforceWithin)
		}
		var x replayIndex
		if status, body := s.fetchAs(s.owner, s.anyServer(s.random), s.path("/recording?lang=es")); status == http.StatusOK {
			s.check(json.Unmarshal(body, &x))
		}
		symbols := numbered(interpreted, s.decodeReplay("/recording.opus?lang=es"))
		if withdrawing == s.guest { // during an outage the guest may have been silent, so that the interpreter spoke alone
			symbols = slices.DeleteFunc(symbols, func(symbol Symbol) bool {
				return slices.ContainsFunc(s.offsets(), func(offset time.Duration) bool {
					_, outage := s.disturbed(period{s.began, x.timeAt(symbol.At).Add(placedWithin - offset)}, unreachable)
					return outage
				})
			})
		}
		switch _, harmed := s.disturbed(period{s.began, s.began.Add(rooms.RecordAfter + 3*powerCutCost)}, unreachable|diskFails); {
		case withdrawing != nil && len(symbols) > 0:
			s.t.Errorf("the replay has %d frames of interpretation after the withdrawal of %s, the first at %v", len(symbols), withdrawing.User, symbols[0].At)
		case withdrawing == nil && len(symbols) == 0 && !harmed && !s.isDisturbed(s.began, fileLost):
			s.t.Error("the replay lacks the interpretation")
		}
	}
}

// loudCaller checks invariant 11. The guest sends noise, a tone or speech at full scale, and claims that it is quiet.
func (s *sideRoom) loudCaller() (check func()) {
	s.id = s.owner.CreateRoom()
	s.guest.JoinStage(s.id, s.owner)
	_, blast := ceilingtest.Blast(s.random, s.random.IntN(ceilingtest.Kinds), 50)
	s.keepSending(s.guest, func(ctx context.Context, publisher *rtc.Publisher) {
		for i := 0; publisher.Write(blast[i%len(blast)], rotunda.FrameDuration, 45, true) == nil && wait.Sleep(ctx, rotunda.FrameDuration); i++ {
		}
	})
	s.keepListening(s.owner)
	return func() {
		s.end()
		for name, stereo := range s.decodeHeard(2) {
			if got := ceilingtest.Loudest(stereo); !got.Within(ceilingtest.Ceiling) {
				s.t.Errorf("%s reaches %v, want at most %v", name, got, ceilingtest.Ceiling)
			}
		}
	}
}
