// Package captions carries the live captions of rooms, and uses the operator's speech recognizer and translation server.
//
// A room's home orders the lines and sends them through the cascade to the standby and to the nodes that have readers. The
// rules for lines, their history and their replication are in the pure package control/caption.
package captions

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/budget"
	"rotunda/control/caption"
	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature"
	"rotunda/node/recognize"
)

// Feature accepts caption lines from hosts, captioners and the recognizer, and streams them to listeners.
func Feature() feature.Definition {
	return feature.Definition{Name: "captions", Check: check, Probes: probes, Open: open, Routes: remoteRoutes}
}

func check(cfg config.Config) config.Problems {
	_, err := openRecognizer(cfg, nil)
	if err == nil {
		_, err = cfg.Translation.Open(nil)
	}
	if err == nil {
		return nil
	}
	key, _, _ := strings.Cut(err.Error(), ": ")
	return config.ProblemOf(key, err)
}

func probes(cfg config.Config, e env.Env) []dependency.Probe {
	return append(recognizerProbes(cfg, e), translationProbes(cfg, e)...)
}

func recognizerProbes(cfg config.Config, e env.Env) []dependency.Probe {
	r, err := openRecognizer(cfg, e.Network)
	switch {
	case err != nil:
		return []dependency.Probe{{Kind: dependency.Recognizer, Try: func(context.Context) (string, error) { return "", err }}}
	case r == nil:
		return nil
	}
	return []dependency.Probe{{Kind: dependency.Recognizer, Name: recognize.Name(r.engine), Try: func(ctx context.Context) (string, error) {
		text, err := recognize.RecognizeSample(ctx, r.engine, r.language)
		return fmt.Sprintf(`recognized the spoken words "one two three" as %.80q`, text), err
	}}}
}

func remoteRoutes(r *api.Router) { new(service).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	recognizer, err := openRecognizer(h.Config, h.Env.Network)
	if err != nil {
		return feature.Feature{}, err
	}
	translator, err := h.Config.Translation.Open(h.Env.Network)
	if err != nil {
		return feature.Feature{}, err
	}
	sv := &service{host: h, recognizer: recognizer, translator: translator, rooms: map[rotunda.RoomID]*roomCaptions{}}
	h.Rooms.Observe(sv.observe)
	h.Peers.SetRecognizer(recognizer.scope())
	return feature.Feature{API: sv.extension(), Calls: captionCall.Serve(sv.serve), Provides: sv}, nil
}

func (sv *service) extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) { (&routes{r, r.Config(), sv, budget.NewCap(caption.TranscriptMax)}).register() },
		SchemaNames: map[reflect.Type]string{
			reflect.TypeFor[caption.Line](): "CaptionLine", reflect.TypeFor[caption.Post](): "CaptionPost", reflect.TypeFor[caption.Original](): "CaptionOriginal",
		},
		Problems: []api.ProblemType{
			api.Invalid(caption.ErrInvalid),
			{Err: caption.ErrRate, Status: http.StatusTooManyRequests, Type: "rate-limited", Title: "Too many requests", Detail: true, RetryAfter: time.Second},
			{
				Err: caption.ErrUnavailable, Status: http.StatusServiceUnavailable, Type: "captions-unavailable", Title: "Captions are temporarily unavailable",
				Detail: true, RetryAfter: time.Second, Before: "log-unavailable",
			},
		},
	}
}
