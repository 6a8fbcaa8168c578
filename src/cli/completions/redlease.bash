# bash completion for redlease(1). tests/e2e/tool/command_line/completion_test.cpp compares it with what the tool itself says.

_redlease_options() { # command
  case $1 in
    every) echo --url --password-file --quarantine --fence-retention --acks --prefix --op-timeout --tls-ca --tls-cert --tls-key --tls-name --tls-any-name --json --quiet --help ;;
    run)
      echo --ttl --wait --renew-interval --stop-before --grace --max-hold --signal-command-only --min-hold --label --fence-floor --no-fence --busy-exit
      echo --limit --permits --shared --also
      echo --once-per --period-offset --period-tolerance --period-id --one-time --period-retention --attempts --retry-delay
      ;;
    acquire) echo --ttl --wait --limit --permits --shared --label --fence-floor --no-fence --busy-exit ;;
    renew) echo --token --ttl ;;
    release) echo --token ;;
    show) echo --max-age ;;
    ls) echo --all --sort ;;
    wait) echo --wait ;;
    break) echo --fence --yes --force ;;
    reset) echo --yes ;;
    watch) echo --interval --for ;;
    trace) echo --pattern --for --interval --output ;;
    doctor) echo --ttl --limit --accept --scratch-key --node --server-only ;;
    bench) echo --for ;;
  esac
}

_redlease() {
  local commands="run acquire renew release show ls wait break reset watch trace doctor bench help"
  local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} command="" word i
  COMPREPLY=()
  # bash takes --option=value apart at the "=".
  if [[ $current == "=" ]]; then
    current=""
  elif [[ $before == "=" ]]; then
    before=${COMP_WORDS[COMP_CWORD - 2]}
  fi
  for ((i = 1; i < COMP_CWORD; ++i)); do
    word=${COMP_WORDS[i]}
    if [[ -n $command && $word == "--" ]]; then
      # The words after "--" are the user's command, so complete them as a command line.
      if ((i + 1 == COMP_CWORD)); then
        COMPREPLY=($(compgen -c -- "$current"))
      else
        compopt -o default 2>/dev/null
      fi
      return
    fi
    if [[ -z $command && " $commands " == *" $word "* ]]; then command=$word; fi
  done
  case $before in
    --password-file | --tls-ca | --tls-cert | --tls-key | --output)
      compopt -o filenames 2>/dev/null
      local IFS=$'\n'
      COMPREPLY=($(compgen -f -- "$current"))
      return
      ;;
    --sort)
      COMPREPLY=($(compgen -W "name waiters age" -- "$current"))
      return
      ;;
    --wait) COMPREPLY=($(compgen -W "0 10s 1m forever" -- "$current")) && return ;;
    --url) COMPREPLY=($(compgen -W "redis:// rediss:// redis+sentinel:// redis+cluster:// unix:/// quorum: memory:" -- "$current")) && return ;;
    --quarantine | --fence-retention | --acks | --ttl | --stop-before | --grace | --max-hold | --min-hold | --op-timeout | --interval | --for | --limit | --accept) return ;;
    --once-per | --period-offset | --period-tolerance | --period-id | --period-retention | --attempts | --retry-delay) return ;;
    --renew-interval | --permits | --also | --fence | --max-age) return ;;
    --label | --fence-floor | --busy-exit | --token | --prefix | --tls-name | --pattern | --scratch-key) return ;;
  esac
  if [[ -z $command ]]; then
    COMPREPLY=($(compgen -W "$commands --version $(_redlease_options every)" -- "$current"))
  elif [[ $command == help ]]; then
    COMPREPLY=($(compgen -W "$commands options" -- "$current"))
  elif [[ $current == -* ]]; then
    COMPREPLY=($(compgen -W "$(_redlease_options "$command") $(_redlease_options every)" -- "$current"))
  fi
}

complete -F _redlease redlease
