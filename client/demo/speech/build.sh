#!/bin/sh
# Synthesizes each line of script.txt into NN.opus. It needs Flite and ffmpeg: apt-get install flite ffmpeg.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
n=0
while IFS= read -r line; do
	n=$((n + 1))
	case $line in
	Ada:*) voice=slt ;;
	Ben:*) voice=rms ;;
	*) echo "script.txt:$n: the line must start with Ada: or Ben:" >&2 && exit 1 ;;
	esac
	flite -voice $voice -t "${line#*: }" -o "$work/line.wav"
	# The web page levels its speakers to -23 LUFS too. The title lets a test detect a file that is out of date.
	ffmpeg -nostdin -loglevel error -i "$work/line.wav" -af loudnorm=I=-23 -ar 48000 -c:a libopus -b:a 24k -application voip \
		-metadata title="$line" -fflags +bitexact -flags:a +bitexact "$work/$(printf %02d $n).opus"
done <script.txt
rm -f ./*.opus
mv "$work"/*.opus .
