# Usage: zsh -f complete.zsh ROOT LINE
#
# Types LINE and a tab into an interactive zsh, and prints the completed line. That zsh searches its usual folders, as they
# would be if the packages in ROOT had been installed.
root=$1
line=$2
cd $root  # where no file's name can complete the line

# Only zsh's own functions come from this machine, so that an installed redlease cannot complete the line.
own_functions=(${(M)fpath:#/usr/share/zsh/functions/*})
export FPATH=${(j.:.)${:-$root${^fpath}}}:${(j.:.)own_functions}
export TERM=dumb

zmodload zsh/zpty
zpty shell zsh -f -i
# With -u, compinit also accepts a ROOT that a group may write to. With -D, it leaves no file behind.
zpty -w shell 'bindkey -e; autoload compinit; compinit -u -D; print ready$?'
zpty -r shell output '*ready[0-9]*'

# After the tab, Ctrl-A goes to the start of the line, so that the words are printed instead of being run.
zpty -w shell "$line"$'\t\C-a''print -r completed$?: '
zpty -r shell output '*completed[0-9]: *'$'\n'
zpty -d shell
print -r -- ${${output##*completed[0-9]: }%%$'\r'*}
