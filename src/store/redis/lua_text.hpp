#pragma once
// Written by cmake/embed_lua.cmake from lua/*.lua. Change those, not this.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {

inline constexpr std::string_view acquire_script = R"lua(local BUSY,TOO_LATE,REFUSED,NO_FENCE=0,-1,-2,-3
local call=redis.pcall
local keys,args=KEYS,ARGV
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local token,ttl,not_after,retention,how=args[1],args[2],args[3],args[6],args[7]
local holder=call('GET',key)
if holder and type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
local leave,busy
if how then
leave=function()
local own_entry=ARGV[8]
local removed=call('ZREM',queue_key,own_entry,(string.gsub(own_entry,'^(%S+ %d+ %d+ %d+) %S+','%1 -')))
if type(removed)=='table' and not string.find(removed.err,'^WRONGTYPE') then
return {REFUSED,'ZREM',removed.err,queue_key}
end
call('HDEL',seen_key,token)
end
busy=function(remaining,who,now,now_text)
if how=='l' then return leave() or {BUSY,remaining,who} end
local own_entry,arrival,lifetime,channel_id=ARGV[8],ARGV[9],ARGV[10],ARGV[11]
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
local other_form=string.gsub(own_entry,'^(%S+ %d+ %d+ %d+) %S+','%1 -')
if channel_id=='-' then own_entry,other_form=other_form,own_entry end
local place=arrival
local moves=other_form~=own_entry
if arrival=='0' then
local found=moves and call('ZSCORE',queue_key,other_form)
moves=found~=false
place=type(found)=='string' and found or now_text
end
if arrival~='0' then call('PEXPIRE',queue_key,queue_life) end
local added=call('ZADD',queue_key,'NX',place,own_entry)
if type(added)=='table' then return {REFUSED,'ZADD',added.err,queue_key} end
if moves then
local removed=call('ZREM',queue_key,other_form)
if type(removed)=='table' then return {REFUSED,'ZREM',removed.err,queue_key} end
end
local set=call('PEXPIRE',queue_key,queue_life)
if type(set)=='table' then
call('ZREM',queue_key,own_entry)
return {REFUSED,'PEXPIRE',set.err,queue_key}
end
if arrival=='0' then
if added==0 then place=tonumber(call('ZSCORE',queue_key,own_entry)) or now end
arrival=string.format('%.0f',place)
elseif now - arrival>=lifetime*250 or now<arrival+0 then
local written=call('HSET',seen_key,token,string.format('%.0f',now/1000+lifetime))
if type(written)=='number' then call('PEXPIRE',seen_key,queue_life) end
end
local ahead=call('ZRANK',queue_key,own_entry)
local subscribed=1
if channel_id~='-' then
local numsub=call('PUBSUB','NUMSUB','redlease:inbox:'..channel_id)
subscribed=numsub.err and -1 or numsub[2]>0 and 1 or 0
if how=='p' and subscribed~=0 and type(call('PUBLISH','redlease:inbox:probe',''))=='table' then subscribed=-2 end
end
return {BUSY,remaining,who,now_text,type(ahead)=='number' and ahead or 0,arrival,subscribed}
end
end
if holder and holder~=token then
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local meta=call('GET',meta_key)
local old_fence=type(meta)=='string' and string.match(meta,'^%d+ ')
local who=''
if old_fence and string.sub(meta,#old_fence+1,#old_fence+#holder+1)==holder..' ' then
who=string.match(meta,'^%d+([ -].*)$',#old_fence+#holder+2) or ''
end
if not how then return {BUSY,remaining,who} end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
if not_after~='0' and now>not_after+0 then return {TOO_LATE,now_text} end
return busy(remaining,who,now,now_text)
end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
if not_after~='0' and now>not_after+0 then return {TOO_LATE,now_text} end
if holder then
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return {BUSY,0,''} end
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local set=call('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if meta_key then
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
if since then return old_fence..' '..now_text end
else
local waiters=call('ZCARD',queue_key)
if waiters~=0 and type(waiters)=='number' then
local asker=token
local next_holder,next_ttl,searched,notify_failed
local seen_of,alive_until
for _=1,512 do
local first=call('ZPOPMIN',queue_key)
local entry,arrival=first[1],first[2]
if not entry then
searched=true
break
end
local waiter,granted_ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if waiter==asker then
searched=true
break
end
if not now then
meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local time=call('TIME')
if time.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
break
end
seconds=time[1]+0
now,now_text=seconds*1000000+time[2],time[1]..string.format('%06d',time[2])
end
if waiter and waiter~=token then
local age=(now - arrival)/1000
local alive=age>=0 and age<=lifetime+0
if age<0 or age>=lifetime/4 then
if waiter~=seen_of then
seen_of,alive_until=waiter,tonumber(call('HGET',seen_key,waiter))
call('HDEL',seen_key,waiter)
end
if alive_until then alive=alive_until>=now/1000 end
end
local channel='redlease:inbox:'..channel_id
local numsub=alive and channel_id~='-' and call('PUBSUB','NUMSUB',channel)
local subscribers=numsub and not numsub.err and numsub[2]
if alive and subscribers~=0 then
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local until_it_asks=string.format('%.0f',lifetime/2)
next_ttl=subscribers and granted_ttl or until_it_asks
local set=fence<=2^53 - 2 and
call('SET',meta_key,fence_text..' '..waiter..' '..now_text..' '..who,'PX',remember_for)
if set and not set.err then set=call('SET',key,waiter,asker and 'NX' or 'XX','PX',next_ttl) end
if not set or set.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
searched=true
break
end
if subscribers then
if type(call('PUBLISH',channel,waiter..' '..fence_text..' '..now_text..' '..key))~='number' then
next_ttl,notify_failed=until_it_asks,true
call('PEXPIRE',key,next_ttl)
end
elseif channel_id~='-' then
call('PUBLISH',channel,waiter)
notify_failed=true
end
next_holder,searched=who,true
break
end
end
end
if next_holder then
if how then return busy(next_ttl+0,' '..next_holder,now,now_text) end
return {BUSY,next_ttl+0,' '..next_holder}
end
if not searched then
if how then return busy(0,'',now,now_text) end
return {BUSY,0,''}
end
if how then
local refused=leave()
if refused then return refused end
end
end
end
local floor,who=args[4],args[5]
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
if fence>2^53 - 2 then return {NO_FENCE} end
local granted_ttl=ttl
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local stored=call('SET',meta_key,fence_text..' '..token..' '..now_text..' '..who,'PX',remember_for)
if stored.err then return {REFUSED,'SET',stored.err,meta_key} end
if not holder then
local set=call('SET',key,token,'NX','PX',ttl)
if not set then return how and busy(0,'',now,now_text) or {BUSY,0,''} end
if set.err then return {REFUSED,'SET',set.err,key} end
end
return fence_text..' '..now_text
)lua";
inline constexpr std::string_view acquire_sha = "712bf5dc8bfd52c8eb24fa4bce536de784492328";

inline constexpr std::string_view adopt_script = R"lua(local REFUSED,NO_FENCE=-2,-3
local call=redis.pcall
local key,meta_key,token,ttl,retention=KEYS[1],KEYS[2],ARGV[1],ARGV[2],ARGV[3]
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
if not holder then return {0} end
if holder~=token then return {-1} end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return {0} end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local set=call('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if meta_key then
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
if since then return {1,old_fence} end
local floor,who='0',''
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
if fence>2^53 - 2 then return {NO_FENCE} end
local granted_ttl=ttl
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local stored=call('SET',meta_key,fence_text..' '..token..' '..now_text..' '..who,'PX',remember_for)
if stored.err then return {REFUSED,'SET',stored.err,meta_key} end
return {1,fence_text}
)lua";
inline constexpr std::string_view adopt_sha = "27cb4b71f220fe7b2992d3e376908dae317c0806";

inline constexpr std::string_view break_script = R"lua(local REFUSED,NO_TOKEN=-2,-4
local call=redis.pcall
local key,meta_key,queue_key,seen_key=KEYS[1],KEYS[2],KEYS[3],KEYS[4]
local retention=ARGV[1]
local token=call('GET',key)
if type(token)=='table' then return {REFUSED,'GET',token.err,key} end
if not token then return 0 end
if #token==0 or #token>256 then return {NO_TOKEN,#token} end
local meta,seconds,now,now_text
local asker=false
local next_holder,next_ttl,searched,notify_failed
local seen_of,alive_until
for _=1,512 do
local first=call('ZPOPMIN',queue_key)
local entry,arrival=first[1],first[2]
if not entry then
searched=true
break
end
local waiter,granted_ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if waiter==asker then
searched=true
break
end
if not now then
meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local time=call('TIME')
if time.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
break
end
seconds=time[1]+0
now,now_text=seconds*1000000+time[2],time[1]..string.format('%06d',time[2])
end
if waiter and waiter~=token then
local age=(now - arrival)/1000
local alive=age>=0 and age<=lifetime+0
if age<0 or age>=lifetime/4 then
if waiter~=seen_of then
seen_of,alive_until=waiter,tonumber(call('HGET',seen_key,waiter))
call('HDEL',seen_key,waiter)
end
if alive_until then alive=alive_until>=now/1000 end
end
local channel='redlease:inbox:'..channel_id
local numsub=alive and channel_id~='-' and call('PUBSUB','NUMSUB',channel)
local subscribers=numsub and not numsub.err and numsub[2]
if alive and subscribers~=0 then
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local until_it_asks=string.format('%.0f',lifetime/2)
next_ttl=subscribers and granted_ttl or until_it_asks
local set=fence<=2^53 - 2 and
call('SET',meta_key,fence_text..' '..waiter..' '..now_text..' '..who,'PX',remember_for)
if set and not set.err then set=call('SET',key,waiter,asker and 'NX' or 'XX','PX',next_ttl) end
if not set or set.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
searched=true
break
end
if subscribers then
if type(call('PUBLISH',channel,waiter..' '..fence_text..' '..now_text..' '..key))~='number' then
next_ttl,notify_failed=until_it_asks,true
call('PEXPIRE',key,next_ttl)
end
elseif channel_id~='-' then
call('PUBLISH',channel,waiter)
notify_failed=true
end
next_holder,searched=who,true
break
end
end
end
if not next_holder then
local deleted=call('DEL',key)
if type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
local ends_in=0
local record=call('GET',meta_key)
local digits=type(record)=='string' and string.match(record,'^%d+')
if digits and string.find(record,' '..token..' ',1,true)==#digits+1 then
local wall=call('TIME')
if not wall.err then
local last_fence=digits+0
local fraction=last_fence % 1048576
local ahead=((last_fence - fraction)/1048576 - wall[1])*1000+(fraction - wall[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
end
end
return notify_failed and 2 or 1
)lua";
inline constexpr std::string_view break_sha = "94f00a6ed4c58033004faad400834d49e0baaeee";

inline constexpr std::string_view fenced_set_script = R"lua(local WRITTEN,STALE,REFUSED,OTHER=1,0,-2,-4
local call,key,fence=redis.pcall,KEYS[1],ARGV[1]
local newest=call('HGET',key,'fence')
if type(newest)=='table' then return {REFUSED,'HGET',newest.err,key} end
if not newest then
local exists=call('EXISTS',key)
if type(exists)=='table' then return {REFUSED,'EXISTS',exists.err,key} end
if exists==1 then return {OTHER} end
elseif not string.match(newest,'^%d+$') then
return {OTHER}
elseif tonumber(newest)>fence+0 then
return {STALE,newest}
end
local set=call('HSET',key,'fence',fence,'value',ARGV[2])
if type(set)=='table' then return {REFUSED,'HSET',set.err,key} end
return {WRITTEN,fence}
)lua";
inline constexpr std::string_view fenced_set_sha = "f7258d384728120a22c2c5be9ba2f584cdd330d7";

inline constexpr std::string_view free_script = R"lua(local REFUSED=-2
local call,key=redis.pcall,KEYS[1]
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
if holder~=ARGV[1] then return holder and -1 or 0 end
local deleted=call('DEL',key)
if type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
return 1
)lua";
inline constexpr std::string_view free_sha = "461dc9327fcd94c08d1d4693e3c9287e09dcf36b";

inline constexpr std::string_view inspect_script = R"lua(local REFUSED=-2
local call=redis.pcall
local key,meta_key,queue_key=KEYS[1],KEYS[2],KEYS[3]
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local fence,since,who='0','',''
if meta then
fence=string.match(meta,'^%d+') or '0'
if holder and string.sub(meta,#fence+1,#fence+#holder+2)==' '..holder..' ' then
since,who=string.match(meta,'^(%d+)([ -].*)$',#fence+#holder+3)
end
end
local waiters=call('ZCARD',queue_key)
if type(waiters)=='table' then waiters=0 end
local first=waiters>0 and call('ZRANGE',queue_key,0,99,'WITHSCORES') or {}
if first.err then first={} end
return {holder and 1 or 0,remaining,fence,since or '',now_text,who or '',waiters,first}
)lua";
inline constexpr std::string_view inspect_sha = "6640f1b26aec0b372924d8e9b3bddbf0b51f1f93";

inline constexpr std::string_view quorum_acquire_script = R"lua(local call=redis.pcall
local GRANTED,BUSY,TOO_LATE,REFUSED,NO_FENCE=1,0,-1,-2,-3
local key,meta_key=KEYS[1],KEYS[2]
local token,ttl,not_after,floor,who=ARGV[1],ARGV[2],ARGV[3],ARGV[4],ARGV[5]
local retention=ARGV[7]
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
if holder and holder~=token then
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local its_fence=string.match(meta or '','^%d+ ') or ''
local its_holder=''
if string.sub(meta or '',#its_fence+1,#its_fence+#holder+1)==holder..' ' then
its_holder=string.match(meta,'^%d+([ -].*)$',#its_fence+#holder+2) or ''
end
return {BUSY,remaining,its_holder,string.sub(holder,1,64)}
end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
if not_after~='0' and now>not_after+0 then return {TOO_LATE,now_text} end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return {BUSY,0,'',''} end
if holder then
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local set=call('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if meta_key then
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
if since then return {GRANTED,old_fence,now_text,'0'} end
end
local proposed,tolerance=ARGV[6]+0,10000
local fence_time=math.abs(proposed - now)<=tolerance and ARGV[6] or now_text
if proposed==0 or proposed>now+tolerance then proposed=now - 1000000 end
now=proposed
seconds=math.floor(now/1000000)
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
if fence>2^53 - 2 then return {NO_FENCE} end
local granted_ttl=ttl
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local stored=call('SET',meta_key,fence_text..' '..token..' '..now_text..' '..who,'PX',remember_for)
if stored.err then return {REFUSED,'SET',stored.err,meta_key} end
if not holder then
local set=call('SET',key,token,'NX','PX',ttl)
if not set then return {BUSY,0,'',''} end
if set.err then return {REFUSED,'SET',set.err,key} end
end
return {GRANTED,fence_text,now_text,fence_time}
)lua";
inline constexpr std::string_view quorum_acquire_sha = "34de60b23de0d0eb38b83a668c6f5c8cfb564df8";

inline constexpr std::string_view quorum_break_script = R"lua(local REFUSED,NO_TOKEN=-2,-4
local call=redis.pcall
local key,meta_key,retention=KEYS[1],KEYS[2],ARGV[1]
local token=call('GET',key)
if type(token)=='table' then return {REFUSED,'GET',token.err,key} end
if not token then return 0 end
if #token==0 or #token>256 then return {NO_TOKEN,#token} end
local meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark~='-' then
local spent=(old_fence=='' and '0' or old_fence)..' '..token..' '..(since or '0')..'-'
if since then
call('SET',meta_key,spent..string.sub(meta,since_at+#since+1),'KEEPTTL')
elseif meta then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
local ends_in=tonumber(call('PTTL',key)) or 0
local deleted=call('DEL',key)
if type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
local channel='redlease:inbox:free:'..key
local waiting=call('PUBSUB','NUMSUB',channel)
if not waiting.err and waiting[2]>0 then call('PUBLISH',channel,waiting[2]) end
local record=call('GET',meta_key)
local digits=type(record)=='string' and string.match(record,'^%d+')
if digits and string.find(record,' '..token..' ',1,true)==#digits+1 then
local wall=call('TIME')
if not wall.err then
local last_fence=digits+0
local fraction=last_fence % 1048576
local ahead=((last_fence - fraction)/1048576 - wall[1])*1000+(fraction - wall[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
end
return 1
)lua";
inline constexpr std::string_view quorum_break_sha = "d2e5d5f911fed5819bb21498ad85da2538192a22";

inline constexpr std::string_view quorum_raise_script = R"lua(local REFUSED=-2
local call=redis.pcall
local key,meta_key,token,wanted=KEYS[1],KEYS[2],ARGV[1],ARGV[2]
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
if holder~=token then return {holder and -1 or 0} end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local old_fence=string.match(meta or '','^%d+')
if not old_fence then return {0} end
if tonumber(old_fence)>=wanted+0 then return {1,old_fence} end
local meta_life=call('PTTL',meta_key)
if type(meta_life)=='table' then return {REFUSED,'PTTL',meta_life.err,meta_key} end
meta_life=string.format('%.0f',math.max(meta_life,43200000)+(wanted - old_fence)/1048.576)
local set=call('SET',meta_key,wanted..string.sub(meta,#old_fence+1),'PX',meta_life)
if set.err then return {REFUSED,'SET',set.err,meta_key} end
return {1,wanted}
)lua";
inline constexpr std::string_view quorum_raise_sha = "f790a9bba4e3df8deb344fe4acb517bfa6514dfd";

inline constexpr std::string_view quorum_release_script = R"lua(local REFUSED=-2
local call=redis.pcall
local key,meta_key,token,retention,min_hold=KEYS[1],KEYS[2],ARGV[1],ARGV[4],tonumber(ARGV[5])
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
if holder and holder~=token then return -1 end
local hold_for=0
if holder and (min_hold or ARGV[2]=='1') then
local meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return 3 end
if min_hold then
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
hold_for=math.min(min_hold,math.ceil(min_hold - (now - (since or now))/1000))
end
end
if hold_for>0 then
local set=call('PEXPIRE',key,hold_for)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
end
if ARGV[2]=='1' or hold_for>0 then
local meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark~='-' then
local spent=(old_fence=='' and '0' or old_fence)..' '..token..' '..(since or '0')..'-'
if since then
call('SET',meta_key,spent..string.sub(meta,since_at+#since+1),'KEEPTTL')
elseif meta then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
end
local ends_in=hold_for>0 and hold_for or 0
local record=call('GET',meta_key)
local digits=type(record)=='string' and string.match(record,'^%d+')
if digits and string.find(record,' '..token..' ',1,true)==#digits+1 then
local wall=call('TIME')
if not wall.err then
local last_fence=digits+0
local fraction=last_fence % 1048576
local ahead=((last_fence - fraction)/1048576 - wall[1])*1000+(fraction - wall[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
end
if not holder then return 0 end
if hold_for>0 then return 1 end
if ARGV[3]=='1' then
local deleted=call('DEL',key)
if type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
local channel='redlease:inbox:free:'..key
local waiting=call('PUBSUB','NUMSUB',channel)
if not waiting.err and waiting[2]>0 then call('PUBLISH',channel,waiting[2]) end
if not waiting.err and waiting[2]>0 then return 2 end
else
local deleted=call('DEL',key)
if type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
end
return 1
)lua";
inline constexpr std::string_view quorum_release_sha = "52e538f5a4a16c0076894093189a229634e88c8e";

inline constexpr std::string_view quorum_renew_script = R"lua(local REFUSED=-2
local call=redis.pcall
local key,meta_key,token,ttl,its_fence=KEYS[1],KEYS[2],ARGV[1],ARGV[2],ARGV[3]
local retention=ARGV[8]
local holder=call('GET',key)
if holder==token then
if ARGV[7]=='1' then
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return 0 end
end
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local set=call('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if meta_key then
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
return 1
end
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
if holder then return -1 end
if its_fence=='0' then return 0 end
local meta=call('GET',meta_key)
if type(meta)=='table' then return {REFUSED,'GET',meta.err,meta_key} end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then return 0 end
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local seconds=time[1]+0
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
local now,now_text=seconds*1000000+micros,time[1]..micros
if now>ARGV[4]+0 then return {0,now_text} end
local fence=its_fence+0
if (tonumber(old_fence) or 0)>fence then return {0,now_text,old_fence} end
now_text=string.format('%.0f',now - ARGV[6]*1000)
local clock,granted_ttl=seconds*1048576,ttl
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local stored=call('SET',meta_key,its_fence..' '..token..' '..now_text..' '..ARGV[5],'PX',remember_for)
if stored.err then return {REFUSED,'SET',stored.err,meta_key} end
local set=call('SET',key,token,'NX','PX',ttl)
if not set then return -1 end
if set.err then return {REFUSED,'SET',set.err,key} end
return 2
)lua";
inline constexpr std::string_view quorum_renew_sha = "66c0155dd6b8428af7b82c9f000f58d8bc8ba2c9";

inline constexpr std::string_view record_script = R"lua(local REFUSED=-2
local call,key,record_key=redis.pcall,KEYS[1],KEYS[2]
local expected,desired,retention,token=ARGV[1],ARGV[2],ARGV[3],ARGV[4]
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local holder=call('GET',key)
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
local record=call('GET',record_key) or ''
if type(record)=='table' then return {REFUSED,'GET',record.err,record_key} end
if record==expected and record~=desired and (token=='' or token==holder) then
if desired=='' then
local removed=call('DEL',record_key)
if type(removed)=='table' then return {REFUSED,'DEL',removed.err,record_key} end
else
call('PEXPIRE',record_key,retention)
local set=call('SET',record_key,desired,'PX',retention)
if set.err then return {REFUSED,'SET',set.err,record_key} end
end
record=desired
end
return {record,holder==string.match(record,'^[^ ]+') and 1 or 0,time[1]*1000+math.floor(time[2]/1000)}
)lua";
inline constexpr std::string_view record_sha = "88be6fc22b694246e11398bc3afa419796b18681";

inline constexpr std::string_view release_script = R"lua(local REFUSED=-2
local call=redis.pcall
local keys,args=KEYS,ARGV
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local token,retention,own_entry,min_hold=args[1],args[2],args[3],args[4]
local holder=call('GET',key)
local reply,stands=1,false
local ends_in=not holder and 0
if holder==token then
if min_hold then
local meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local old_fence=string.match(meta or '','^%d+') or ''
local since_at=#old_fence+#token+3
local since,mark
if string.sub(meta or '',#old_fence+1,since_at - 1)==' '..token..' ' then
since,mark=string.match(meta,'^(%d+)([ -])',since_at)
end
if mark=='-' then
reply,stands=3,true
elseif min_hold~='0' then
local time=call('TIME')
if time.err then return {REFUSED,'TIME',time.err,key} end
local now,minimum=time[1]*1000000+time[2],min_hold*1000
local left=math.ceil(math.min(minimum,(since or now)+minimum - now)/1000)
if left>0 then
local set=call('PEXPIRE',key,left)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if since then
local holder_at=since_at+#since
call('SET',meta_key,string.sub(meta,1,holder_at - 1)..'-'..string.sub(meta,holder_at+1),'KEEPTTL')
end
stands,ends_in=true,left
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^(%S+) %d+ %d+ %d+ (%S+)')
local receivers=waiter and channel_id~='-' and call('PUBLISH','redlease:inbox:'..channel_id,waiter) or 0
if type(receivers)=='table' then
reply=2
break
end
notified=notified+receivers
if notified>2 then break end
end
end
end
end
if not stands then
local meta,seconds,now,now_text
local asker=false
local next_holder,next_ttl,searched,notify_failed
local seen_of,alive_until
for _=1,512 do
local first=call('ZPOPMIN',queue_key)
local entry,arrival=first[1],first[2]
if not entry then
searched=true
break
end
local waiter,granted_ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if waiter==asker then
searched=true
break
end
if not now then
meta=call('GET',meta_key)
if type(meta)=='table' then meta=false end
local time=call('TIME')
if time.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
break
end
seconds=time[1]+0
now,now_text=seconds*1000000+time[2],time[1]..string.format('%06d',time[2])
end
if waiter and waiter~=token then
local age=(now - arrival)/1000
local alive=age>=0 and age<=lifetime+0
if age<0 or age>=lifetime/4 then
if waiter~=seen_of then
seen_of,alive_until=waiter,tonumber(call('HGET',seen_key,waiter))
call('HDEL',seen_key,waiter)
end
if alive_until then alive=alive_until>=now/1000 end
end
local channel='redlease:inbox:'..channel_id
local numsub=alive and channel_id~='-' and call('PUBSUB','NUMSUB',channel)
local subscribers=numsub and not numsub.err and numsub[2]
if alive and subscribers~=0 then
local clock=now+seconds*(1048576 - 1000000)
local fence=clock
local last=meta and string.match(meta,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
local low=fence % 10000000
local fence_text=string.format('%d%07d',(fence - low)/10000000,low)
local remember_for='43200000'
if fence>clock or #granted_ttl>7 or #retention>7 then
local lead=fence>clock and math.ceil((fence - clock)/1048.576) or 0
remember_for=string.format('%.0f',granted_ttl+retention+43200000+lead)
end
local until_it_asks=string.format('%.0f',lifetime/2)
next_ttl=subscribers and granted_ttl or until_it_asks
local set=fence<=2^53 - 2 and
call('SET',meta_key,fence_text..' '..waiter..' '..now_text..' '..who,'PX',remember_for)
if set and not set.err then set=call('SET',key,waiter,asker and 'NX' or 'XX','PX',next_ttl) end
if not set or set.err then
local queue_life=string.format('%.0f',math.max(retention+0,tonumber(lifetime) or 0,15000))
call('ZADD',queue_key,arrival,entry)
call('PEXPIRE',queue_key,queue_life)
searched=true
break
end
if subscribers then
if type(call('PUBLISH',channel,waiter..' '..fence_text..' '..now_text..' '..key))~='number' then
next_ttl,notify_failed=until_it_asks,true
call('PEXPIRE',key,next_ttl)
end
elseif channel_id~='-' then
call('PUBLISH',channel,waiter)
notify_failed=true
end
next_holder,searched=who,true
break
end
end
end
if notify_failed then reply=2 end
if not next_holder then
local deleted=call('DEL',key)
if deleted~=1 and type(deleted)=='table' then return {REFUSED,'DEL',deleted.err,key} end
ends_in=0
end
end
end
local meta_life=holder==token and ends_in and not min_hold and call('PTTL',meta_key)
if type(meta_life)=='number' and meta_life>43100000 and meta_life<=43200000 then
call('PEXPIRE',meta_key,retention)
elseif ends_in then
local record=call('GET',meta_key)
local digits=type(record)=='string' and string.match(record,'^%d+')
if digits and string.find(record,' '..token..' ',1,true)==#digits+1 then
local wall=call('TIME')
if not wall.err then
local last_fence=digits+0
local fraction=last_fence % 1048576
local ahead=((last_fence - fraction)/1048576 - wall[1])*1000+(fraction - wall[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
end
end
if own_entry and own_entry~='' then
local removed=call('ZREM',queue_key,own_entry,(string.gsub(own_entry,'^(%S+ %d+ %d+ %d+) %S+','%1 -')))
if type(removed)=='table' and not string.find(removed.err,'^WRONGTYPE') then
return {REFUSED,'ZREM',removed.err,queue_key}
end
call('HDEL',seen_key,token)
end
if holder==token then return reply end
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
return holder and -1 or 0
)lua";
inline constexpr std::string_view release_sha = "362f701d13af89cc1e68524d3532c1d882b63841";

inline constexpr std::string_view renew_script = R"lua(local REFUSED=-2
local call,key,ttl=redis.pcall,KEYS[1],ARGV[2]
local holder=call('GET',key)
if holder==ARGV[1] then
local meta_key,retention=KEYS[2],ARGV[3]
local remaining=call('PTTL',key)
if type(remaining)=='table' then return {REFUSED,'PTTL',remaining.err,key} end
local set=call('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if type(set)=='table' then return {REFUSED,'PEXPIRE',set.err,key} end
if meta_key then
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
return 1
end
if type(holder)=='table' then return {REFUSED,'GET',holder.err,key} end
return holder and -1 or 0
)lua";
inline constexpr std::string_view renew_sha = "1023aaab4664e7ea42ff9b3a85c965e44a162c32";

inline constexpr std::string_view time_script = R"lua(return redis.pcall('TIME')
)lua";
inline constexpr std::string_view time_sha = "0c1e3e123ee8e410a7b7fb8a7459e5a26cd8eb85";

inline constexpr std::string_view touch_script = R"lua(local key=KEYS[1]
if redis.call('GET',key)~=ARGV[1] then return -2 end
local left=redis.call('PTTL',key)
if left>0 then redis.call('PEXPIRE',key,left) end
if left<0 then redis.call('SET',key,ARGV[1]) end
return left
)lua";
inline constexpr std::string_view touch_sha = "b055e529a1ca111985e1f629b701d7ee4fe98758";

}  // namespace redlease::inline v0::detail::lua
