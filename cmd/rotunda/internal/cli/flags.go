package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// keywordFlags are the flags whose values come from a fixed set of lower-case words. The flags of "rotunda node" are
// normalized with the rest of its configuration.
var keywordFlags = []string{"hitless", "hostile", "role", "state", "talk", "visibility"}

// NormalizeFlags converts keywords to lower case. It also removes the byte-order mark and the line ending that
// --token "$(cat FILE)" passes on from a file that was saved on Windows.
func NormalizeFlags(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case err != nil:
		case f.Name == "token":
			err = f.Value.Set(cleanToken(f.Value.String()))
		case !slices.Contains(keywordFlags, f.Name):
		case isList:
			words := slices.Clone(list.GetSlice())
			for i, word := range words {
				words[i] = strings.ToLower(word)
			}
			err = list.Replace(words)
		default:
			err = f.Value.Set(strings.ToLower(f.Value.String()))
		}
	})
	return err
}

// cleanToken removes byte-order marks and white space around a token. A shell drops the zero bytes of a UTF-16 file, which
// leaves the ASCII text behind the mark.
func cleanToken(s string) string {
	for _, mark := range []string{"\ufeff", "\xff\xfe", "\xfe\xff"} {
		s = strings.TrimPrefix(s, mark)
	}
	return strings.TrimSpace(s)
}

// LowerAll trims the arguments and converts them to lower case.
func LowerAll[T ~string](args []string) (all []T) {
	for _, arg := range args {
		all = append(all, T(strings.ToLower(strings.TrimSpace(arg))))
	}
	return all
}
