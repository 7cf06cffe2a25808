package node

import (
	"rotunda/node/feature"
	"rotunda/node/feature/attendance"
	"rotunda/node/feature/bots"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/evidence"
	"rotunda/node/feature/export"
	"rotunda/node/feature/hls"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/playback"
	"rotunda/node/feature/push"
	"rotunda/node/feature/questions"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/statistics"
	"rotunda/node/feature/transcript"
	"rotunda/node/feature/webhook"
)

// Features returns the optional parts of a node. This is the only file of the core that imports them.
//
// The order determines the order of problem types in the OpenAPI document, and that of the calls of Feature.Prune.
func Features() []feature.Definition {
	return []feature.Definition{
		operator.Feature(),
		webhook.Feature(),
		push.Feature(),
		attendance.Feature(),
		captions.Feature(),
		transcript.Feature(),
		statistics.Feature(), // it copies the plays of a deleted recording before they are pruned
		recording.Feature(),
		bots.Feature(),
		questions.Feature(),
		playback.Feature(),
		evidence.Feature(),
		hls.Feature(),
		export.Feature(),
	}
}
