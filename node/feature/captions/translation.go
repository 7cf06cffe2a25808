package captions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/translate"
)

const (
	// requestsPerLanguage is how many requests a room has in progress for one language.
	requestsPerLanguage = 4
	// queueTimeout is how long a line waits for one of those requests to end, before it is skipped.
	queueTimeout = caption.TranslateWithin - translate.Timeout
	// rejectionsMax is the number of implausible answers in a row at which a language counts as failing. Any other error counts at once.
	rejectionsMax = 3
)

// translationProbes returns the probe of the translation server, if there is one.
func translationProbes(cfg config.Config, e env.Env) []dependency.Probe {
	client, err := cfg.Translation.Open(e.Network)
	switch {
	case err != nil:
		return []dependency.Probe{{Kind: dependency.Translation, Try: func(context.Context) (string, error) { return "", err }}}
	case client == nil:
		return nil
	}
	return []dependency.Probe{{Kind: dependency.Translation, Name: client.Name(), Try: func(ctx context.Context) (string, error) {
		defer client.Close()
		text, err := client.Translate(ctx, "Good evening.", "en", "es")
		if errors.Is(err, translate.ErrLanguage) {
			return "responded, but does not translate English into Spanish", nil
		}
		return fmt.Sprintf(`translated "Good evening." into Spanish as %.80q`, text), err
	}}}
}

// translate translates the room's recent lines until ctx ends. It runs at the room's home, and takes its work from the history.
// The work therefore does not depend on the readers, and a new home continues it.
func (c *roomCaptions) translate(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := wait.NewSlots(requestsPerLanguage)
	started := map[caption.Job]context.CancelFunc{} // a job that has failed stays here, so that it is not repeated
	for {
		snapshot := c.snapshot.Load()
		needed := map[caption.Job]context.CancelFunc{}
		for _, job := range c.translationJobs(snapshot.state, snapshot.history) {
			if needed[job] = started[job]; needed[job] == nil {
				ctx, cancel := context.WithCancel(ctx)
				needed[job] = cancel
				running.Go(func() { c.host.Metrics.CaptionTranslations.With(c.translateLine(ctx, slots, job)).Inc() })
			}
			delete(started, job)
		}
		for _, cancel := range started {
			cancel()
		}
		if started = needed; !wait.Receive(ctx, c.untranslated) {
			return
		}
	}
}

// translationJobs returns the translations that the room needs and may request now.
func (c *roomCaptions) translationJobs(s *room.State, h caption.History) []caption.Job {
	if len(s.Captions.Translations) == 0 || !c.host.Config.Translation.Serves(s.Fence) {
		return nil
	}
	jobs := h.Untranslated(s.TranslationTargets(), c.room.Time(time.Now()))
	return slices.DeleteFunc(jobs, func(job caption.Job) bool { return withheld(s, job.Line) })
}

// translateLine requests and publishes one translation. It returns the result for the metric.
func (c *roomCaptions) translateLine(ctx context.Context, slots *wait.Slots, job caption.Job) (result string) {
	queued, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	free, ok := slots.Take(queued, job.Target)
	if !ok {
		return "skipped"
	}
	defer free()
	text, err := c.translator.Translate(ctx, job.Line.Text, job.Line.Language, job.Target)
	if ctx.Err() != nil {
		return "skipped"
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordTranslation(job.Target, err)
	switch {
	case errors.Is(err, translate.ErrLanguage):
		return "unsupported"
	case errors.Is(err, translate.ErrAnswer):
		return "rejected"
	case err != nil:
		return "failed"
	case c.pub == nil || !slices.Contains(c.translationJobs(c.state, c.history), job):
		return "skipped"
	}
	c.add(caption.Entry{Line: c.history.Translation(job, text, c.room.Time(time.Now()))})
	c.share()
	return "translated"
}

// languageHealth is the outcome of the latest requests for one language.
type languageHealth struct {
	rejections int  // implausible answers in a row
	failing    bool // readers and the host are notified
	serverSide bool // the operator is notified too
}

// recordTranslation records the result of a request. The caller holds c.mu.
func (c *roomCaptions) recordTranslation(target string, err error) {
	targets, health := c.state.TranslationTargets(), c.languages[target]
	switch {
	case err == nil:
		health = languageHealth{}
	case errors.Is(err, translate.ErrLanguage): // a host's choice must not make the node unhealthy
		health = languageHealth{failing: true}
	case errors.Is(err, translate.ErrAnswer) && health.rejections+1 < rejectionsMax:
		health.rejections++
	default:
		if !health.serverSide {
			c.host.Logger.Warn("the translation server has failed", "room", c.room.ID(), "language", target, "error", err)
		}
		health.failing, health.serverSide = true, true
		c.host.Dependencies.Record(dependency.Translation, c.translator.Name(), fmt.Errorf("translating into %s: %w", target, err))
	}
	c.languages[target] = health
	maps.DeleteFunc(c.languages, func(tag string, _ languageHealth) bool { return !slices.Contains(targets, tag) })
	// One language's success must not hide the failure of another.
	if err == nil && !slices.ContainsFunc(targets, func(tag string) bool { return c.languages[tag].serverSide }) {
		c.host.Dependencies.Record(dependency.Translation, c.translator.Name(), nil)
	}
}
