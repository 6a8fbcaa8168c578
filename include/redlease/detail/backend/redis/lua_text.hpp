#pragma once
// Written by cmake/embed_lua.cmake from lua/*.lua. Change those, not this.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {

inline constexpr std::string_view acquire_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local keys,args=KEYS,ARGV
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local token,ttl,not_after,floor,who,retention=args[1],args[2],args[3],args[4],args[5],args[6]
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function next_fence(previous,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
local last=previous and string.match(previous,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
local low=fence % 10000000
return string.format('%d%07d',(fence - low)/10000000,low),fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local value=must('GET',key)
local now,now_text=server_time()
if not_after~='0' and now>not_after+0 then return {-1,now_text} end
if not value and #token<=49 and call('ZCARD',queue_key)==0 then
local fence,lead=next_fence(must('GET',meta_key),floor,now)
write_meta(fence,lead,token,now_text,who,ttl,retention)
if must('SET',key,token,'NX','PX',ttl) then return fence..' '..now_text end
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function parse_shares(value,now)
if not is_share_list(value) then return nil end
local holders,now_ms,from={},math.floor(now/1000),#LIST_HEADER+1
repeat
local to=string.find(value,'\n',from,true)
local token,permits,limit,expiry,fence,slot =
string.match(value,'^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ',from)
if not to or not token then return nil end
local remaining=expiry - now_ms
if remaining>=0 then
holders[#holders+1]={
token=token,permits=permits=='' and 1 or permits+0,limit=limit=='' and 256 or limit+0,
remaining=remaining,fence=fence,slot=slot,line=string.sub(value,from,to)}
end
from=to+1
until from>#value
return holders
end
local function without_channel(entry)
return (string.gsub(entry,'^(%S+ %d+ %d+ %d+) %S+','%1 -'))
end
local function leave_queue(token,entry)
local ok,refusal=pcall(must,'ZREM',queue_key,entry,without_channel(entry))
if not ok and not string.find(refusal[3],'^WRONGTYPE') then error(refusal) end
call('HDEL',seen_key,token)
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local request={token=token,ttl=ttl,floor=floor,who=who,
how=args[7],entry=args[8],arrival=args[9],lifetime=args[10],channel_id=args[11]}
if value and string.find(value,token,1,true) then
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function find_share(list,token,now)
local _,from=string.find(list,'\n'..token..' ',1,true)
if not from then return nil end
local expiry,to,grant=string.match(list,'^ (%d+)() ([%d/]+) ',from)
local remaining=expiry and expiry - math.floor(now/1000)
if not remaining or remaining<0 then return nil end
return {remaining=remaining,grant=grant,from=from,to=to}
end
local function extend_share(list,token,ttl,retention,now)
local share=find_share(list,token,now)
if not share then return nil end
local now_ms,key_ttl=math.floor(now/1000),ttl+0
if must('PTTL',key)<0 then
for expiry in string.gmatch(list,'\n%S+ (%d+)') do key_ttl=math.max(key_ttl,expiry - now_ms) end
end
extend_key(string.format('%.0f',key_ttl),retention)
local expiry=string.format('%.0f',now_ms+math.max(share.remaining,ttl+0))
must('SET',key,string.sub(list,1,share.from)..expiry..string.sub(list,share.to),'XX','KEEPTTL')
return share.grant
end
local function repeat_grant(value,request,retention,now,now_text)
if is_share_list(value) then return extend_share(value,request.token,request.ttl,retention,now) end
if value~=request.token then return nil end
local meta=must('GET',meta_key)
local last=parse_meta(meta,request.token)
if last.spent then return nil end
extend_key(request.ttl,retention)
if last.since then return last.fence end
local fence,lead=next_fence(meta,request.floor,now)
write_meta(fence,lead,request.token,now_text,request.who,request.ttl,retention)
return fence
end
local grant=repeat_grant(value,request,retention,now,now_text)
if grant then return grant..' '..now_text end
if value==token then return {0,0,''} end
end
local holders=not value and {} or parse_shares(value,now)
local grant,remaining,holder,usage
if holders then
local function share_of(token)
local dot,plus,suffix
if #token>49 then dot,plus,suffix=string.match(token,'^[0-9a-f]+()%.[0-9a-f]+()%+(.+)') end
if dot==17 and plus==50 then
if suffix=='r' then return 1,256,'reader' end
local permits,limit=string.match(suffix,'^(%d+)/(%d+)$')
permits,limit=tonumber(permits or 0),tonumber(limit or 0)
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local function first_conflict(holders,permits,limit)
for count=1,#holders do
local holder=holders[count]
permits=permits+holder.permits
if holder.limit<limit then limit=holder.limit end
if permits>limit or count>=256 then return holder end
end
return nil
end
local function index_of(holders,field,wanted)
for index=1,#holders do
if holders[index][field]==wanted then return index end
end
return nil
end
local function longest_ttl(holders)
local longest=1
for index=1,#holders do
if holders[index].remaining>longest then longest=holders[index].remaining end
end
return string.format('%.0f',longest)
end
local function write_holders(lease,ttl)
local value=lease.holders[1].token
if lease.holders[1].kind~='exclusive' then
local lines={LIST_HEADER}
for index,holder in ipairs(lease.holders) do
lines[index+1]=holder.line or
holder.token..string.format(' %.0f ',math.floor(lease.now/1000)+holder.remaining) ..
holder.fence..holder.slot..' '..lease.now_text..' '..string.gsub(holder.who,'\n',' ')..'\n'
end
value=table.concat(lines)
end
if not must('SET',key,value,lease.exists and 'XX' or 'NX','PX',ttl) then return false end
lease.exists=true
return true
end
local function commit_grants(lease,first,meta)
local holders,taken,slot=lease.holders,{},0
for index=1,first - 1 do taken[holders[index].slot]=true end
local fence,lead=meta,0
if not meta and first>1 then fence=holders[first - 1].fence end
for index=first,#holders do
local holder=holders[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.fence,holder.slot=fence,''
if holder.kind=='semaphore' and holder.permits==1 then
repeat holder.slot,slot=string.format('/%d',slot),slot+1 until not taken[holder.slot]
end
end
local newest,ttl=holders[#holders],longest_ttl(holders)
write_meta(fence,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
return write_holders(lease,ttl)
end
local function parse_entry(entry,arrival)
local token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
entry=entry,arrival=arrival,lifetime=lifetime+0,
channel=channel_id~='-' and 'redlease:notify:'..channel_id}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel then return alive end
local subscribers=call('PUBSUB','NUMSUB',waiter.channel)[2]
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,caller,asks,heartbeats)
local holders=lease.holders
for _=1,512 do
if first_conflict(holders,1,math.huge) then break end
local is_free=#holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local is_other=waiter and not is_caller and not index_of(holders,'token',waiter.token)
local is_waiting=is_caller and asks or is_other and is_alive(waiter,lease.now,heartbeats)
if is_waiting and first_conflict(holders,waiter.permits,waiter.limit) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=waiter.lifetime/2 end
holders[#holders+1]=waiter
end
end
return false
end
local function publish_grants(lease,first)
local refused,unverified=false,false
for index=first,#lease.holders do
local waiter=lease.holders[index]
if waiter.subscribed then
local message=waiter.token..' '..waiter.fence..waiter.slot..' '..lease.now_text..' '..key
if type(call('PUBLISH',waiter.channel,message))~='number' then
waiter.remaining,refused=waiter.lifetime/2,true
end
elseif waiter.channel then
call('PUBLISH',waiter.channel,waiter.token)
unverified=true
end
end
if refused then pcall(write_holders,lease,longest_ttl(lease.holders)) end
return refused or unverified
end
local function admit(lease,caller,asks)
local first,heartbeats=#lease.holders+1,{}
local callers_turn,blocked=pop_waiters(lease,caller,asks,heartbeats)
local granted,notify_failed=false,false
if lease.holders[first] then
local meta=call('GET',meta_key)
local ok,written=pcall(commit_grants,lease,first,type(meta)=='string' and meta)
if ok and written then
granted,notify_failed=true,publish_grants(lease,first)
else
while lease.holders[first] do requeue(table.remove(lease.holders),lease.retention,heartbeats) end
callers_turn=true
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return {granted=granted,notify_failed=notify_failed,callers_turn=callers_turn,blocked=blocked}
end
local function request_turn(lease,request)
local holders=lease.holders
request.permits,request.limit,request.kind=share_of(request.token)
local has_waiters=(tonumber(call('ZCARD',queue_key)) or 0)>0
local ahead=has_waiters and admit(lease,request.token,true) or {callers_turn=true}
local arrival=(request.arrival or 0)+0
local is_next=ahead.callers_turn or ahead.blocked and arrival>0 and arrival<ahead.blocked.arrival+0
local fits=is_next and not first_conflict(holders,request.permits,request.limit)
local leaves=request.how=='l' and not fits or request.how and has_waiters and fits
if leaves then leave_queue(request.token,request.entry) end
if fits then
holders[#holders+1],request.remaining=request,request.ttl+0
if not commit_grants(lease,#holders,must('GET',meta_key)) then return nil,0,'' end
end
if has_waiters and (fits or leaves) then admit(lease,request.token,false) end
if fits then return request.fence..request.slot end
local function explain_busy(holders,request,blocked)
if #holders==0 then return 0,'' end
local by_expiry,permits,binding={},0,holders[1]
for index,holder in ipairs(holders) do
by_expiry[index],permits=holder,permits+holder.permits
if holder.limit<binding.limit then binding=holder end
end
table.sort(by_expiry,function(one,other) return one.remaining>other.remaining end)
local remaining=0
for _,waiter in ipairs({request,blocked}) do
local conflict=first_conflict(by_expiry,waiter.permits,waiter.limit)
if conflict then remaining=math.max(remaining,math.floor(conflict.remaining)) end
end
local who=' '..(binding.who or string.match(binding.line,'^%S+ %S+ %S+ %S+ (.*)\n'))
if binding.kind=='exclusive' then return remaining,who end
return remaining,who,{#holders,permits,binding.limit}
end
return nil,explain_busy(holders,request,ahead.blocked)
end
local lease={holders=holders,exists=value~=false,retention=retention,now=now,now_text=now_text}
grant,remaining,holder,usage=request_turn(lease,request)
if grant then return grant..' '..now_text end
else
remaining,holder=must('PTTL',key),parse_meta(call('GET',meta_key),value).who or ''
if request.how=='l' then leave_queue(token,request.entry) end
end
if not request.how or request.how=='l' then return {0,remaining,holder,usage} end
local function join_queue(waiter,retention,now,now_text)
local arrival,lifetime,life=waiter.arrival,waiter.lifetime,queue_life(waiter.lifetime,retention)
local entry,other_form=waiter.entry,without_channel(waiter.entry)
if waiter.channel_id=='-' then entry,other_form=other_form,entry end
local score=arrival
local moves=other_form~=entry
if arrival=='0' then
local found=moves and call('ZSCORE',queue_key,other_form)
moves=found~=false
score=type(found)=='string' and found or now_text
else
call('PEXPIRE',queue_key,life)
end
local added=must('ZADD',queue_key,'NX',score,entry)
if moves then must('ZREM',queue_key,other_form) end
local expires,refusal=pcall(must,'PEXPIRE',queue_key,life)
if not expires then
call('ZREM',queue_key,entry)
error(refusal)
end
if arrival=='0' then
if added==0 then score=tonumber(call('ZSCORE',queue_key,entry)) or now end
arrival=string.format('%.0f',score)
elseif now - arrival>=lifetime*250 or now<arrival+0 then
local written=call('HSET',seen_key,waiter.token,string.format('%.0f',now/1000+lifetime))
if type(written)=='number' then call('PEXPIRE',seen_key,life) end
end
local ahead=call('ZRANK',queue_key,entry)
return type(ahead)=='number' and ahead or 0,arrival
end
local function subscription_state(waiter)
if waiter.channel_id=='-' then return 1 end
local numsub=call('PUBSUB','NUMSUB','redlease:notify:'..waiter.channel_id)
local state=numsub.err and -1 or numsub[2]>0 and 1 or 0
if waiter.how=='p' and state~=0 and type(call('PUBLISH','redlease:notify:probe',''))=='table' then return -2 end
return state
end
local ahead,arrival=join_queue(request,retention,now,now_text)
return {0,remaining,holder,now_text,ahead,arrival,subscription_state(request),usage}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view acquire_sha = "b159189bc2f60a5f46d5ea733a245ad3132a0102";

inline constexpr std::string_view adopt_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,token,ttl,retention=KEYS[1],KEYS[2],ARGV[1],ARGV[2],ARGV[3]
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function find_share(list,token,now)
local _,from=string.find(list,'\n'..token..' ',1,true)
if not from then return nil end
local expiry,to,grant=string.match(list,'^ (%d+)() ([%d/]+) ',from)
local remaining=expiry and expiry - math.floor(now/1000)
if not remaining or remaining<0 then return nil end
return {remaining=remaining,grant=grant,from=from,to=to}
end
local function extend_share(list,token,ttl,retention,now)
local share=find_share(list,token,now)
if not share then return nil end
local now_ms,key_ttl=math.floor(now/1000),ttl+0
if must('PTTL',key)<0 then
for expiry in string.gmatch(list,'\n%S+ (%d+)') do key_ttl=math.max(key_ttl,expiry - now_ms) end
end
extend_key(string.format('%.0f',key_ttl),retention)
local expiry=string.format('%.0f',now_ms+math.max(share.remaining,ttl+0))
must('SET',key,string.sub(list,1,share.from)..expiry..string.sub(list,share.to),'XX','KEEPTTL')
return share.grant
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function next_fence(previous,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
local last=previous and string.match(previous,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
local low=fence % 10000000
return string.format('%d%07d',(fence - low)/10000000,low),fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local function repeat_grant(value,request,retention,now,now_text)
if is_share_list(value) then return extend_share(value,request.token,request.ttl,retention,now) end
if value~=request.token then return nil end
local meta=must('GET',meta_key)
local last=parse_meta(meta,request.token)
if last.spent then return nil end
extend_key(request.ttl,retention)
if last.since then return last.fence end
local fence,lead=next_fence(meta,request.floor,now)
write_meta(fence,lead,request.token,now_text,request.who,request.ttl,retention)
return fence
end
local value=must('GET',key)
if not value then return {0} end
local grant=repeat_grant(value,{token=token,ttl=ttl,floor='0',who=''},retention,server_time())
if grant then return {1,string.match(grant,'^%d+')} end
return {value==token and 0 or -1}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view adopt_sha = "74b106fe6737110f527136e5ff611de80e223d8e";

inline constexpr std::string_view break_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,queue_key,seen_key=KEYS[1],KEYS[2],KEYS[3],KEYS[4]
local retention,fence=ARGV[1],ARGV[2]
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function read_lease(value,retention)
if not is_share_list(value) then return nil end
local function parse_shares(value,now)
if not is_share_list(value) then return nil end
local holders,now_ms,from={},math.floor(now/1000),#LIST_HEADER+1
repeat
local to=string.find(value,'\n',from,true)
local token,permits,limit,expiry,fence,slot =
string.match(value,'^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ',from)
if not to or not token then return nil end
local remaining=expiry - now_ms
if remaining>=0 then
holders[#holders+1]={
token=token,permits=permits=='' and 1 or permits+0,limit=limit=='' and 256 or limit+0,
remaining=remaining,fence=fence,slot=slot,line=string.sub(value,from,to)}
end
from=to+1
until from>#value
return holders
end
local now,now_text=server_time()
local holders=parse_shares(value,now)
return holders and {holders=holders,exists=true,retention=retention,now=now,now_text=now_text}
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local function share_of(token)
local dot,plus,suffix
if #token>49 then dot,plus,suffix=string.match(token,'^[0-9a-f]+()%.[0-9a-f]+()%+(.+)') end
if dot==17 and plus==50 then
if suffix=='r' then return 1,256,'reader' end
local permits,limit=string.match(suffix,'^(%d+)/(%d+)$')
permits,limit=tonumber(permits or 0),tonumber(limit or 0)
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local function first_conflict(holders,permits,limit)
for count=1,#holders do
local holder=holders[count]
permits=permits+holder.permits
if holder.limit<limit then limit=holder.limit end
if permits>limit or count>=256 then return holder end
end
return nil
end
local function index_of(holders,field,wanted)
for index=1,#holders do
if holders[index][field]==wanted then return index end
end
return nil
end
local function next_fence(previous,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
local last=previous and string.match(previous,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
local low=fence % 10000000
return string.format('%d%07d',(fence - low)/10000000,low),fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local function longest_ttl(holders)
local longest=1
for index=1,#holders do
if holders[index].remaining>longest then longest=holders[index].remaining end
end
return string.format('%.0f',longest)
end
local function write_holders(lease,ttl)
local value=lease.holders[1].token
if lease.holders[1].kind~='exclusive' then
local lines={LIST_HEADER}
for index,holder in ipairs(lease.holders) do
lines[index+1]=holder.line or
holder.token..string.format(' %.0f ',math.floor(lease.now/1000)+holder.remaining) ..
holder.fence..holder.slot..' '..lease.now_text..' '..string.gsub(holder.who,'\n',' ')..'\n'
end
value=table.concat(lines)
end
if not must('SET',key,value,lease.exists and 'XX' or 'NX','PX',ttl) then return false end
lease.exists=true
return true
end
local function commit_grants(lease,first,meta)
local holders,taken,slot=lease.holders,{},0
for index=1,first - 1 do taken[holders[index].slot]=true end
local fence,lead=meta,0
if not meta and first>1 then fence=holders[first - 1].fence end
for index=first,#holders do
local holder=holders[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.fence,holder.slot=fence,''
if holder.kind=='semaphore' and holder.permits==1 then
repeat holder.slot,slot=string.format('/%d',slot),slot+1 until not taken[holder.slot]
end
end
local newest,ttl=holders[#holders],longest_ttl(holders)
write_meta(fence,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
return write_holders(lease,ttl)
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local function parse_entry(entry,arrival)
local token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
entry=entry,arrival=arrival,lifetime=lifetime+0,
channel=channel_id~='-' and 'redlease:notify:'..channel_id}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel then return alive end
local subscribers=call('PUBSUB','NUMSUB',waiter.channel)[2]
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,caller,asks,heartbeats)
local holders=lease.holders
for _=1,512 do
if first_conflict(holders,1,math.huge) then break end
local is_free=#holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local is_other=waiter and not is_caller and not index_of(holders,'token',waiter.token)
local is_waiting=is_caller and asks or is_other and is_alive(waiter,lease.now,heartbeats)
if is_waiting and first_conflict(holders,waiter.permits,waiter.limit) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=waiter.lifetime/2 end
holders[#holders+1]=waiter
end
end
return false
end
local function publish_grants(lease,first)
local refused,unverified=false,false
for index=first,#lease.holders do
local waiter=lease.holders[index]
if waiter.subscribed then
local message=waiter.token..' '..waiter.fence..waiter.slot..' '..lease.now_text..' '..key
if type(call('PUBLISH',waiter.channel,message))~='number' then
waiter.remaining,refused=waiter.lifetime/2,true
end
elseif waiter.channel then
call('PUBLISH',waiter.channel,waiter.token)
unverified=true
end
end
if refused then pcall(write_holders,lease,longest_ttl(lease.holders)) end
return refused or unverified
end
local function admit(lease,caller,asks)
local first,heartbeats=#lease.holders+1,{}
local callers_turn,blocked=pop_waiters(lease,caller,asks,heartbeats)
local granted,notify_failed=false,false
if lease.holders[first] then
local meta=call('GET',meta_key)
local ok,written=pcall(commit_grants,lease,first,type(meta)=='string' and meta)
if ok and written then
granted,notify_failed=true,publish_grants(lease,first)
else
while lease.holders[first] do requeue(table.remove(lease.holders),lease.retention,heartbeats) end
callers_turn=true
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return {granted=granted,notify_failed=notify_failed,callers_turn=callers_turn,blocked=blocked}
end
local function hand_over(token,retention,shares)
local lease=shares
if not shares then
local ok,now,now_text=pcall(server_time)
lease={holders={},exists=true,retention=retention,now=ok and now,now_text=now_text}
end
local admitted=lease.now and admit(lease,token,false)
if admitted and admitted.granted then return admitted.notify_failed and 2 or 1 end
local function shrink_key(lease)
if #lease.holders==0 then
must('DEL',key)
else
local ttl=longest_ttl(lease.holders)
must('PEXPIRE',key,ttl)
write_holders(lease,ttl)
end
end
shrink_key(lease)
if #lease.holders==0 then expire_meta(not shares and token or nil,0,retention) end
return 1
end
local value=must('GET',key)
if not value then return 0 end
local lease=read_lease(value,retention)
if lease and fence then
local index=index_of(lease.holders,'fence',fence)
return index and hand_over(table.remove(lease.holders,index).token,retention,lease) or 0
elseif lease then
lease.holders={}
return hand_over(nil,retention,lease)
end
if #value==0 or #value>256 then return {-4,#value} end
local last=fence and parse_meta(must('GET',meta_key),value)
if last and not (last.since and last.fence==fence) then return 0 end
return hand_over(value,retention)
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view break_sha = "0271c0d6216491991300d4ddeb8c8dfe96dd05b0";

inline constexpr std::string_view fenced_get_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local FOUND,MISSING,OTHER=1,0,-4
local key=KEYS[1]
local value=must('HGET',key,'fence') and must('HGET',key,'value')
if value then return {FOUND,value} end
return {must('EXISTS',key)==1 and OTHER or MISSING}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view fenced_get_sha = "55827a660354801c4e20c79928a5aa9f670abba2";

inline constexpr std::string_view fenced_set_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local WRITTEN,STALE,OTHER=1,0,-4
local key,fence=KEYS[1],ARGV[1]
local newest=must('HGET',key,'fence')
if not newest then
if must('EXISTS',key)==1 then return {OTHER} end
elseif not string.match(newest,'^%d+$') then
return {OTHER}
elseif tonumber(newest)>fence+0 then
return {STALE,newest}
end
must('HSET',key,'fence',fence,'value',ARGV[2])
return {WRITTEN,fence}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view fenced_set_sha = "cda3e352830f581291428e2c39d0b15350b844be";

inline constexpr std::string_view free_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,token=KEYS[1],ARGV[1]
local value=must('GET',key)
if value==token then return must('DEL',key) end
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function read_lease(value,retention)
if not is_share_list(value) then return nil end
local function parse_shares(value,now)
if not is_share_list(value) then return nil end
local holders,now_ms,from={},math.floor(now/1000),#LIST_HEADER+1
repeat
local to=string.find(value,'\n',from,true)
local token,permits,limit,expiry,fence,slot =
string.match(value,'^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ',from)
if not to or not token then return nil end
local remaining=expiry - now_ms
if remaining>=0 then
holders[#holders+1]={
token=token,permits=permits=='' and 1 or permits+0,limit=limit=='' and 256 or limit+0,
remaining=remaining,fence=fence,slot=slot,line=string.sub(value,from,to)}
end
from=to+1
until from>#value
return holders
end
local now,now_text=server_time()
local holders=parse_shares(value,now)
return holders and {holders=holders,exists=true,retention=retention,now=now,now_text=now_text}
end
local function index_of(holders,field,wanted)
for index=1,#holders do
if holders[index][field]==wanted then return index end
end
return nil
end
local function longest_ttl(holders)
local longest=1
for index=1,#holders do
if holders[index].remaining>longest then longest=holders[index].remaining end
end
return string.format('%.0f',longest)
end
local function write_holders(lease,ttl)
local value=lease.holders[1].token
if lease.holders[1].kind~='exclusive' then
local lines={LIST_HEADER}
for index,holder in ipairs(lease.holders) do
lines[index+1]=holder.line or
holder.token..string.format(' %.0f ',math.floor(lease.now/1000)+holder.remaining) ..
holder.fence..holder.slot..' '..lease.now_text..' '..string.gsub(holder.who,'\n',' ')..'\n'
end
value=table.concat(lines)
end
if not must('SET',key,value,lease.exists and 'XX' or 'NX','PX',ttl) then return false end
lease.exists=true
return true
end
local function shrink_key(lease)
if #lease.holders==0 then
must('DEL',key)
else
local ttl=longest_ttl(lease.holders)
must('PEXPIRE',key,ttl)
write_holders(lease,ttl)
end
end
local lease=read_lease(value)
local index=lease and index_of(lease.holders,'token',token)
if not index then return value and -1 or 0 end
table.remove(lease.holders,index)
shrink_key(lease)
return 1
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view free_sha = "837d18c328e2db587a2c56118ce3d186123ff899";

inline constexpr std::string_view inspect_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,queue_key=KEYS[1],KEYS[2],KEYS[3]
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function parse_shares(value,now)
if not is_share_list(value) then return nil end
local holders,now_ms,from={},math.floor(now/1000),#LIST_HEADER+1
repeat
local to=string.find(value,'\n',from,true)
local token,permits,limit,expiry,fence,slot =
string.match(value,'^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ',from)
if not to or not token then return nil end
local remaining=expiry - now_ms
if remaining>=0 then
holders[#holders+1]={
token=token,permits=permits=='' and 1 or permits+0,limit=limit=='' and 256 or limit+0,
remaining=remaining,fence=fence,slot=slot,line=string.sub(value,from,to)}
end
from=to+1
until from>#value
return holders
end
local value=must('GET',key)
local last=parse_meta(must('GET',meta_key),value or '')
local now,now_text=server_time()
local remaining=must('PTTL',key)
local shares=parse_shares(value,now)
for index,holder in ipairs(shares or {}) do shares[index]=string.sub(holder.line,1,-2) end
local waiters=tonumber(call('ZCARD',queue_key)) or 0
local first=waiters>0 and call('ZRANGE',queue_key,0,99,'WITHSCORES') or {}
if first.err then first={} end
return {value and 1 or 0,remaining,last.fence,last.since or '',now_text,last.who or '',waiters,first,shares}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view inspect_sha = "9c096d1596fc06aebe246f31a8bb6eeb611c0463";

inline constexpr std::string_view quorum_acquire_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local GRANTED,BUSY,TOO_LATE=1,0,-1
local key,meta_key,args=KEYS[1],KEYS[2],ARGV
local token,ttl,not_after,floor,who,retention=args[1],args[2],args[3],args[4],args[5],args[7]
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local value=must('GET',key)
local meta=must('GET',meta_key)
local last=parse_meta(meta,value or token)
if value and value~=token then return {BUSY,must('PTTL',key),last.who or '',string.sub(value,1,64)} end
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function next_fence(previous,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
local last=previous and string.match(previous,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
local low=fence % 10000000
return string.format('%d%07d',(fence - low)/10000000,low),fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local now,now_text=server_time()
if not_after~='0' and now>not_after+0 then return {TOO_LATE,now_text} end
if last.spent then return {BUSY,0,'',''} end
if value then
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
extend_key(ttl,retention)
if last.since then return {GRANTED,last.fence,now_text,'0'} end
end
local proposed,tolerance=args[6]+0,10000
local fence_time=math.abs(proposed - now)<=tolerance and args[6] or now_text
if proposed==0 or proposed>now+tolerance then proposed=now - 1000000 end
local fence,lead=next_fence(meta,floor,proposed)
write_meta(fence,lead,token,now_text,who,ttl,retention)
if not value and not must('SET',key,token,'NX','PX',ttl) then return {BUSY,0,'',''} end
return {GRANTED,fence,now_text,fence_time}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_acquire_sha = "949dd22968675d9ba885a305dbc98315bbee4a21";

inline constexpr std::string_view quorum_break_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,retention=KEYS[1],KEYS[2],ARGV[1]
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function spend_token(token,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token)
if last.spent then return end
local spent=last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
if type(meta)=='string' then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
local function announce_free()
local channel='redlease:notify:free:'..key
local numsub=call('PUBSUB','NUMSUB',channel)
if numsub.err or numsub[2]==0 then return false end
call('PUBLISH',channel,numsub[2])
return true
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local token=must('GET',key)
if not token then return 0 end
if #token==0 or #token>256 then return {-4,#token} end
spend_token(token,retention)
local ends_in=tonumber(call('PTTL',key)) or 0
must('DEL',key)
announce_free()
expire_meta(token,ends_in,retention)
return 1
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_break_sha = "71b537aea6afda73098d597c3311bd6208ce113f";

inline constexpr std::string_view quorum_raise_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,token,wanted=KEYS[1],KEYS[2],ARGV[1],ARGV[2]
local value=must('GET',key)
if value~=token then return {value and -1 or 0} end
local meta=must('GET',meta_key)
local old_fence=string.match(meta or '','^%d+')
if not old_fence then return {0} end
if tonumber(old_fence)>=wanted+0 then return {1,old_fence} end
local life=string.format('%.0f',math.max(must('PTTL',meta_key),43200000)+(wanted - old_fence)/1048.576)
must('SET',meta_key,wanted..string.sub(meta,#old_fence+1),'PX',life)
return {1,wanted}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_raise_sha = "2f910726848189bdd67b859994ec4b2fcdc234cb";

inline constexpr std::string_view quorum_release_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,args=KEYS[1],KEYS[2],ARGV
local token,may_overtake,announces,retention,min_hold=args[1],args[2]=='1',args[3]=='1',args[4],tonumber(args[5])
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local value=must('GET',key)
if value and value~=token then return -1 end
local ends_in
if value and (min_hold or may_overtake) then
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function keep_for_min_hold(since,min_hold)
local now,minimum=server_time(),min_hold*1000
local left=math.ceil(math.min(minimum,(since or now)+minimum - now)/1000)
if left<=0 then return nil end
must('PEXPIRE',key,left)
return left
end
local last=parse_meta(call('GET',meta_key),token)
if last.spent then return 3 end
ends_in=min_hold and keep_for_min_hold(last.since,min_hold)
end
if may_overtake or ends_in then
local function spend_token(token,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token)
if last.spent then return end
local spent=last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
if type(meta)=='string' then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
spend_token(token,retention)
end
expire_meta(token,ends_in or 0,retention)
if not value then return 0 end
if ends_in then return 1 end
must('DEL',key)
if not announces then return 1 end
local function announce_free()
local channel='redlease:notify:free:'..key
local numsub=call('PUBSUB','NUMSUB',channel)
if numsub.err or numsub[2]==0 then return false end
call('PUBLISH',channel,numsub[2])
return true
end
return announce_free() and 2 or 1
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_release_sha = "d1535a411a408ce3b42303ab18ec8e5a0360766f";

inline constexpr std::string_view quorum_renew_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,args=KEYS[1],KEYS[2],ARGV
local token,ttl,fence,not_after,who=args[1],args[2],args[3],args[4],args[5]
local age,has_min_hold,retention=args[6],args[7]=='1',args[8]
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local value=must('GET',key)
if value==token then
if has_min_hold and parse_meta(must('GET',meta_key),token).spent then return 0 end
extend_key(ttl,retention)
return 1
end
if value then return -1 end
if fence=='0' then return 0 end
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local last=parse_meta(must('GET',meta_key),token)
if last.spent then return 0 end
local now,now_text=server_time()
if now>not_after+0 then return {0,now_text} end
if last.fence+0>fence+0 then return {0,now_text,last.fence} end
local lead=math.max(0,fence - math.floor(now/1000000)*1048576)
write_meta(fence,lead,token,string.format('%.0f',now - age*1000),who,ttl,retention)
return must('SET',key,token,'NX','PX',ttl) and 2 or -1
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_renew_sha = "a7a7203877f5e367bc7aab54ecafb9ca9e7ec5e2";

inline constexpr std::string_view record_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,record_key=KEYS[1],KEYS[2]
local expected,desired,retention,token=ARGV[1],ARGV[2],ARGV[3],ARGV[4]
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local now=server_time()
local holder=must('GET',key)
local record=must('GET',record_key) or ''
if record==expected and record~=desired and (token=='' or token==holder) then
if desired=='' then
must('DEL',record_key)
else
call('PEXPIRE',record_key,retention)
must('SET',record_key,desired,'PX',retention)
end
record=desired
end
return {record,holder==string.match(record,'^[^ ]+') and 1 or 0,math.floor(now/1000)}
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view record_sha = "5fef5ef9f78d7319a9172c310a6863becba0d273";

inline constexpr std::string_view release_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local keys,args=KEYS,ARGV
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local token,retention,entry,min_hold=args[1],args[2],args[3],args[4]
local value=call('GET',key)
if value==token and #token==49 and not entry and call('ZCARD',queue_key)==0 then
local meta_life=call('PTTL',meta_key)
if type(meta_life)=='number' and meta_life>43100000 and meta_life<=43200000 then
must('DEL',key)
call('PEXPIRE',meta_key,retention)
return 1
end
end
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^%d+')
if not fence then return {fence='0'} end
local since_at=#fence+#token+3
if string.sub(meta,#fence+1,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
if ends_in>0 and ahead>0 and retention+delay>43100000 then delay=delay+43200000 end
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local function share_of(token)
local dot,plus,suffix
if #token>49 then dot,plus,suffix=string.match(token,'^[0-9a-f]+()%.[0-9a-f]+()%+(.+)') end
if dot==17 and plus==50 then
if suffix=='r' then return 1,256,'reader' end
local permits,limit=string.match(suffix,'^(%d+)/(%d+)$')
permits,limit=tonumber(permits or 0),tonumber(limit or 0)
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local function first_conflict(holders,permits,limit)
for count=1,#holders do
local holder=holders[count]
permits=permits+holder.permits
if holder.limit<limit then limit=holder.limit end
if permits>limit or count>=256 then return holder end
end
return nil
end
local function index_of(holders,field,wanted)
for index=1,#holders do
if holders[index][field]==wanted then return index end
end
return nil
end
local function next_fence(previous,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
local last=previous and string.match(previous,'^%d+')
last=last and last+0
if last and last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
local low=fence % 10000000
return string.format('%d%07d',(fence - low)/10000000,low),fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,fence..' '..token..' '..since..' '..who,'PX',life)
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function longest_ttl(holders)
local longest=1
for index=1,#holders do
if holders[index].remaining>longest then longest=holders[index].remaining end
end
return string.format('%.0f',longest)
end
local function write_holders(lease,ttl)
local value=lease.holders[1].token
if lease.holders[1].kind~='exclusive' then
local lines={LIST_HEADER}
for index,holder in ipairs(lease.holders) do
lines[index+1]=holder.line or
holder.token..string.format(' %.0f ',math.floor(lease.now/1000)+holder.remaining) ..
holder.fence..holder.slot..' '..lease.now_text..' '..string.gsub(holder.who,'\n',' ')..'\n'
end
value=table.concat(lines)
end
if not must('SET',key,value,lease.exists and 'XX' or 'NX','PX',ttl) then return false end
lease.exists=true
return true
end
local function commit_grants(lease,first,meta)
local holders,taken,slot=lease.holders,{},0
for index=1,first - 1 do taken[holders[index].slot]=true end
local fence,lead=meta,0
if not meta and first>1 then fence=holders[first - 1].fence end
for index=first,#holders do
local holder=holders[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.fence,holder.slot=fence,''
if holder.kind=='semaphore' and holder.permits==1 then
repeat holder.slot,slot=string.format('/%d',slot),slot+1 until not taken[holder.slot]
end
end
local newest,ttl=holders[#holders],longest_ttl(holders)
write_meta(fence,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
return write_holders(lease,ttl)
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local function parse_entry(entry,arrival)
local token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
entry=entry,arrival=arrival,lifetime=lifetime+0,
channel=channel_id~='-' and 'redlease:notify:'..channel_id}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel then return alive end
local subscribers=call('PUBSUB','NUMSUB',waiter.channel)[2]
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,caller,asks,heartbeats)
local holders=lease.holders
for _=1,512 do
if first_conflict(holders,1,math.huge) then break end
local is_free=#holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local is_other=waiter and not is_caller and not index_of(holders,'token',waiter.token)
local is_waiting=is_caller and asks or is_other and is_alive(waiter,lease.now,heartbeats)
if is_waiting and first_conflict(holders,waiter.permits,waiter.limit) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=waiter.lifetime/2 end
holders[#holders+1]=waiter
end
end
return false
end
local function publish_grants(lease,first)
local refused,unverified=false,false
for index=first,#lease.holders do
local waiter=lease.holders[index]
if waiter.subscribed then
local message=waiter.token..' '..waiter.fence..waiter.slot..' '..lease.now_text..' '..key
if type(call('PUBLISH',waiter.channel,message))~='number' then
waiter.remaining,refused=waiter.lifetime/2,true
end
elseif waiter.channel then
call('PUBLISH',waiter.channel,waiter.token)
unverified=true
end
end
if refused then pcall(write_holders,lease,longest_ttl(lease.holders)) end
return refused or unverified
end
local function admit(lease,caller,asks)
local first,heartbeats=#lease.holders+1,{}
local callers_turn,blocked=pop_waiters(lease,caller,asks,heartbeats)
local granted,notify_failed=false,false
if lease.holders[first] then
local meta=call('GET',meta_key)
local ok,written=pcall(commit_grants,lease,first,type(meta)=='string' and meta)
if ok and written then
granted,notify_failed=true,publish_grants(lease,first)
else
while lease.holders[first] do requeue(table.remove(lease.holders),lease.retention,heartbeats) end
callers_turn=true
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return {granted=granted,notify_failed=notify_failed,callers_turn=callers_turn,blocked=blocked}
end
local function hand_over(token,retention,shares)
local lease=shares
if not shares then
local ok,now,now_text=pcall(server_time)
lease={holders={},exists=true,retention=retention,now=ok and now,now_text=now_text}
end
local admitted=lease.now and admit(lease,token,false)
if admitted and admitted.granted then return admitted.notify_failed and 2 or 1 end
local function shrink_key(lease)
if #lease.holders==0 then
must('DEL',key)
else
local ttl=longest_ttl(lease.holders)
must('PEXPIRE',key,ttl)
write_holders(lease,ttl)
end
end
shrink_key(lease)
if #lease.holders==0 then expire_meta(not shares and token or nil,0,retention) end
return 1
end
local function release_exclusive()
if not min_hold then return hand_over(token,retention) end
local function keep_for_min_hold(since,min_hold)
local now,minimum=server_time(),min_hold*1000
local left=math.ceil(math.min(minimum,(since or now)+minimum - now)/1000)
if left<=0 then return nil end
must('PEXPIRE',key,left)
return left
end
local function spend_token(token,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token)
if last.spent then return end
local spent=last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
if type(meta)=='string' then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^(%S+) %d+ %d+ %d+ (%S+)')
local receivers=waiter and channel_id~='-' and call('PUBLISH','redlease:notify:'..channel_id,waiter) or 0
if type(receivers)=='table' then return false end
notified=notified+receivers
if notified>2 then break end
end
return true
end
local last=parse_meta(call('GET',meta_key),token)
if last.spent then return 3 end
local ends_in=min_hold~='0' and keep_for_min_hold(last.since,min_hold)
if not ends_in then return hand_over(token,retention) end
if last.since then spend_token(token,retention) end
expire_meta(token,ends_in,retention)
return hint_waiters() and 1 or 2
end
local reply=-1
if value==token then
reply=release_exclusive()
elseif not value then
reply=0
expire_meta(token,0,retention)
elseif type(value)=='string' then
local function read_lease(value,retention)
if not is_share_list(value) then return nil end
local function parse_shares(value,now)
if not is_share_list(value) then return nil end
local holders,now_ms,from={},math.floor(now/1000),#LIST_HEADER+1
repeat
local to=string.find(value,'\n',from,true)
local token,permits,limit,expiry,fence,slot =
string.match(value,'^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ',from)
if not to or not token then return nil end
local remaining=expiry - now_ms
if remaining>=0 then
holders[#holders+1]={
token=token,permits=permits=='' and 1 or permits+0,limit=limit=='' and 256 or limit+0,
remaining=remaining,fence=fence,slot=slot,line=string.sub(value,from,to)}
end
from=to+1
until from>#value
return holders
end
local now,now_text=server_time()
local holders=parse_shares(value,now)
return holders and {holders=holders,exists=true,retention=retention,now=now,now_text=now_text}
end
local lease=read_lease(value,retention)
local index=lease and index_of(lease.holders,'token',token)
if index then
table.remove(lease.holders,index)
reply=hand_over(token,retention,lease)
elseif lease then
admit(lease,token,false)
end
end
if entry and entry~='' then
local function without_channel(entry)
return (string.gsub(entry,'^(%S+ %d+ %d+ %d+) %S+','%1 -'))
end
local function leave_queue(token,entry)
local ok,refusal=pcall(must,'ZREM',queue_key,entry,without_channel(entry))
if not ok and not string.find(refusal[3],'^WRONGTYPE') then error(refusal) end
call('HDEL',seen_key,token)
end
leave_queue(token,entry)
end
if type(value)=='table' then must('GET',key) end
return reply
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view release_sha = "46f2a36b5f50171f216914273f4d4bf218a62f38";

inline constexpr std::string_view renew_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local keys,args=KEYS,ARGV
local key,meta_key,token,ttl,retention=keys[1],keys[2],args[1],args[2],args[3]
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local value=must('GET',key)
if value==token then
extend_key(ttl,retention)
return 1
end
local function server_time()
local time=must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function find_share(list,token,now)
local _,from=string.find(list,'\n'..token..' ',1,true)
if not from then return nil end
local expiry,to,grant=string.match(list,'^ (%d+)() ([%d/]+) ',from)
local remaining=expiry and expiry - math.floor(now/1000)
if not remaining or remaining<0 then return nil end
return {remaining=remaining,grant=grant,from=from,to=to}
end
local function extend_share(list,token,ttl,retention,now)
local share=find_share(list,token,now)
if not share then return nil end
local now_ms,key_ttl=math.floor(now/1000),ttl+0
if must('PTTL',key)<0 then
for expiry in string.gmatch(list,'\n%S+ (%d+)') do key_ttl=math.max(key_ttl,expiry - now_ms) end
end
extend_key(string.format('%.0f',key_ttl),retention)
local expiry=string.format('%.0f',now_ms+math.max(share.remaining,ttl+0))
must('SET',key,string.sub(list,1,share.from)..expiry..string.sub(list,share.to),'XX','KEEPTTL')
return share.grant
end
if is_share_list(value) and extend_share(value,token,ttl,retention,(server_time())) then return 1 end
return value and -1 or 0
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view renew_sha = "fcd4df65c1ba76d26ed753150907351382a78e7c";

inline constexpr std::string_view time_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
return must('TIME')
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view time_sha = "ac654a219dabf4c8625299e131bbef6cd92204fe";

inline constexpr std::string_view touch_script = R"lua(local request_id=table.remove(ARGV)
local call=redis.pcall
local function must(command,...)
local reply=call(command,...)
if reply and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or KEYS[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,token=KEYS[1],ARGV[1]
local value,share=must('GET',key),nil
if value~=token then
local LIST_HEADER='redlease:shares:1\n'
local function is_share_list(value)
return value and string.sub(value,1,#LIST_HEADER)==LIST_HEADER
end
local function find_share(list,token,now)
local _,from=string.find(list,'\n'..token..' ',1,true)
if not from then return nil end
local expiry,to,grant=string.match(list,'^ (%d+)() ([%d/]+) ',from)
local remaining=expiry and expiry - math.floor(now/1000)
if not remaining or remaining<0 then return nil end
return {remaining=remaining,grant=grant,from=from,to=to}
end
local time=must('TIME')
share=is_share_list(value) and find_share(value,token,time[1]*1000000+time[2])
if not share then return -2 end
end
local left=must('PTTL',key)
if left>0 then must('PEXPIRE',key,left) end
if left<0 then must('SET',key,value) end
return share and share.remaining or left
end)
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view touch_sha = "7dfea43e43532b3eff17ab219cdcf2dd0ffbb33e";

}  // namespace redlease::inline v0::detail::lua
