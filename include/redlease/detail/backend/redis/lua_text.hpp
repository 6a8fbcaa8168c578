#pragma once
// Written by cmake/embed_lua.cmake from lua/*.lua. Change those, not this.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {

inline constexpr std::string_view acquire_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local token,ttl,not_after,floor,who,retention=args[1],args[2],args[3],args[4],args[5],args[6]
local is_exclusive,time=not string.find(token,'+',1,true),call('TIME')
if time[2] and floor=='0' and (is_exclusive and call('EXISTS',key,queue_key) or call('ZCARD',queue_key))==0 then
local seconds,micros=time[1]+0,time[2]+0
local now,clock=seconds*1000000+micros,seconds*1048576+micros
local fence=string.format('%d',clock)
if #fence==16 and (not_after=='0' or now<=not_after+0) then
local now_text=micros>=100000 and time[1]..time[2] or string.format('%d%06d',seconds,micros)
local meta,grant='v1 '..fence..' '..token..' '..now_text..' '..who,nil
local life=#ttl<=7 and #retention<=7 and '43200000' or string.format('%d',ttl+retention+43200000)
if is_exclusive then
local last=call('GET',meta_key)
if (not last or not last.err and last<'v1 '..fence) and call('SET',meta_key,meta,'PX',life).ok then
local taken=call('SET',key,token,'NX','PX',ttl)
grant=taken and taken.ok and fence
end
else
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local BLOCK_SIZE=128
local function find_block(full,slot)
local number=slot and (slot - slot % BLOCK_SIZE)/BLOCK_SIZE or (string.find(full,'0',1,true) or #full+1) - 1
return number,string.format('slots:%d',number)
end
local function change_slot(full,number,block,slot)
local index=slot and slot % BLOCK_SIZE or (string.find(block,'0',1,true) or #block+1) - 1
block=string.sub(block,1,index)..(slot and '0' or '1')..string.sub(block,index+2)
if #block==BLOCK_SIZE then
full=string.sub(full,1,number)..(string.find(block,'0',1,true) and '0' or '1')..string.sub(full,number+2)
end
return number*BLOCK_SIZE+index,block,full
end
local function take_permit(token,ttl,clock,fence,meta,meta_life,details,now_ms)
local fields=call('HMGET',key,TOTALS,token)
if not fields[1] or fields[2] then return nil end
local kind,holders,permits,limit,at_limit,earliest,last,full=struct.unpack(TOTALS_FORMAT,fields[1])
if kind~='semaphore' or at_limit==0 or string.sub(token,50)~=string.format('+1/%d',limit) then return nil end
if permits>=limit or now_ms>earliest or last>=clock then return nil end
local number,field=find_block(full)
local block,key_life,expiry=call('HGET',key,field) or '',call('PTTL',key),now_ms+ttl
if block.err or type(key_life)~='number' or key_life<0 then return nil end
if now_ms+key_life>expiry+3600000 then return nil end
if not call('SET',meta_key,meta,'PX',meta_life).ok then return nil end
if now_ms+key_life<expiry and call('PEXPIRE',key,ttl)~=1 then return nil end
local slot
slot,block,full=change_slot(full,number,block)
local grant=fence..string.format('/%d',slot)
local totals=struct.pack(TOTALS_FORMAT,kind,holders+1,permits+1,limit,at_limit+1,
expiry<earliest and expiry or earliest,clock,full)
local added=call('HSET',key,TOTALS,totals,token,string.format('%d ',expiry)..grant,grant,details,field,block)
return (added==2 or added==3) and grant
end
grant=take_permit(token,ttl,clock,fence,meta,life,now_text..' '..who,(now - now % 1000)/1000)
end
if grant then return request_id..' '..grant..' '..now_text end
end
end
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function share_of(token)
if string.find(token,'.',1,true)==17 then
local permits,limit=string.match(token,'^%+(%d+)/(%d+)$',50)
if not permits and string.sub(token,50)=='+r' then return 1,1000000,'reader' end
permits,limit=(permits or 0)+0,(limit or 0)+0
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local now,now_text=server_time(time[2] and time)
if not_after~='0' and now>not_after+0 then return {-1,now_text} end
local permits,limit,kind=share_of(token)
local request =
{token=token,floor=floor,who=who,permits=permits,limit=limit,kind=kind,remaining=ttl+0,grant=false}
local value,totals,share=read_key(token,not is_exclusive)
if share or value==token then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function extend_meta(ttl,retention)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
extend_meta(ttl,retention)
end
local function extend_share(token,share,ttl,retention,now)
local remaining,grant=parse_share(share,now)
if remaining<0 then return nil end
must('PEXPIRE',key,covering_ttl(ttl+0))
must('HSET',key,token,to_text(math.floor(now/1000)+math.max(remaining,ttl+0))..' '..grant)
extend_meta(ttl,retention)
return grant
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local function repeat_grant(share,request,ttl,retention,now,now_text)
if share then return extend_share(request.token,share,ttl,retention,now) end
local meta=must('GET',meta_key)
local last=parse_meta(meta,request.token)
if last.spent then return nil end
extend_key(ttl,retention)
if last.since then return last.fence end
local fence,lead=next_fence(last_fence(meta),request.floor,now)
write_meta(to_text(fence),lead,request.token,now_text,request.who,ttl,retention)
return to_text(fence)
end
local grant=repeat_grant(share,request,ttl,retention,now,now_text)
if grant then return grant..' '..now_text end
if value==token then return {0,0,''} end
end
local BLOCK_SIZE=128
local function find_block(full,slot)
local number=slot and (slot - slot % BLOCK_SIZE)/BLOCK_SIZE or (string.find(full,'0',1,true) or #full+1) - 1
return number,string.format('slots:%d',number)
end
local function change_slot(full,number,block,slot)
local index=slot and slot % BLOCK_SIZE or (string.find(block,'0',1,true) or #block+1) - 1
block=string.sub(block,1,index)..(slot and '0' or '1')..string.sub(block,index+2)
if #block==BLOCK_SIZE then
full=string.sub(full,1,number)..(string.find(block,'0',1,true) and '0' or '1')..string.sub(full,number+2)
end
return number*BLOCK_SIZE+index,block,full
end
local function make_lease(key_type,retention,now,now_text,kind,holders,permits,limit,at_limit,earliest,fence,full)
return {kind=kind,holders=holders or 0,permits=permits or 0,limit=limit or 1,at_limit=at_limit or 0,
earliest=earliest or 0,fence=fence or 0,full=full or '',
type=key_type,retention=retention,now=now,now_text=now_text,newest=false}
end
local function count_holder(lease,permits,limit,kind)
if lease.holders==0 or limit<lease.limit then lease.limit,lease.at_limit=limit,0 end
if limit==lease.limit then lease.at_limit=lease.at_limit+1 end
lease.kind,lease.holders,lease.permits=kind,lease.holders+1,lease.permits+permits
end
local function save_totals(lease,...)
must('HSET',key,TOTALS,struct.pack(TOTALS_FORMAT,lease.kind,lease.holders,lease.permits,lease.limit,lease.at_limit,
lease.earliest,lease.fence,lease.full),...)
end
local function until_sweep(lease)
return lease.earliest+(lease.holders - lease.holders % 16)/16 - (lease.now - lease.now % 1000)/1000
end
local function open_lease(totals,token,share,retention,now,now_text)
if not totals then return make_lease(false,retention,now,now_text) end
local lease=make_lease('hash',retention,now,now_text,struct.unpack(TOTALS_FORMAT,totals))
local remaining,grant
if share then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
remaining,grant=parse_share(share,now)
remove_share(lease,token,grant)
end
if lease.holders>0 and until_sweep(lease)<0 then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
local function sweep(lease)
local shares,shortest,longest=list_shares(lease.now),86400000,0
for _,each in ipairs(shares) do
if each.remaining<0 then remove_share(lease,each.token,each.grant) end
end
lease.holders,lease.permits=0,0
for _,each in ipairs(shares) do
if each.remaining>=0 then
count_holder(lease,share_of(each.token))
shortest,longest=math.min(shortest,each.remaining),math.max(longest,each.remaining)
end
end
lease.earliest=math.floor(lease.now/1000)+shortest
if lease.holders>0 then must('PEXPIRE',key,string.format('%d',longest+1)) end
save_totals(lease)
end
sweep(lease)
end
return lease,share and remaining>=0
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function fits(lease,holder)
local permits=lease.permits+holder.permits
return lease.holders==0 or lease.kind==holder.kind and permits<=holder.limit and permits<=lease.limit
end
local function write_share(lease,holder,...)
local expiry=(lease.now - lease.now % 1000)/1000+holder.remaining
if expiry<lease.earliest then lease.earliest=expiry end
save_totals(lease,holder.token,to_text(expiry)..' '..holder.grant,holder.grant,lease.now_text..' '..holder.who,...)
end
local function write_shares(lease,granted,ttl)
must('PEXPIRE',key,ttl)
if lease.type=='string' then lease.type=must('DEL',key)==0 and 'string' end
if lease.holders==#granted then lease.earliest=math.huge end
for index=1,#granted do
local holder=granted[index]
if holder.kind=='semaphore' and holder.permits==1 then
local number,field=find_block(lease.full)
local slot,block,full=change_slot(lease.full,number,must('HGET',key,field) or '')
holder.grant,lease.full=holder.grant..string.format('/%d',slot),full
write_share(lease,holder,field,block)
else
write_share(lease,holder)
end
end
if lease.type~='hash' then must('PEXPIRE',key,ttl) end
lease.type='hash'
end
local function commit_grants(lease,granted,run)
local fence,lead,longest=lease.fence>0 and lease.fence or last_fence(run('GET',meta_key)),0,1
if not fence then return false end
for index=1,#granted do
local holder=granted[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.grant=to_text(fence)
if holder.remaining>longest then longest=holder.remaining end
end
local newest=granted[#granted]
local ttl=lease.holders>#granted and covering_ttl(longest) or string.format('%d',longest)
write_meta(newest.grant,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
lease.fence,lease.newest=fence,newest
if lease.kind~='exclusive' then
write_shares(lease,granted,ttl)
elseif must('SET',key,newest.token,lease.type and 'XX' or 'NX','PX',ttl) then
lease.type='string'
else
return false
end
return true
end
local lease=(totals or not value) and open_lease(totals,token,share,retention,now,now_text)
local waiters=lease and call('ZCARD',queue_key)
local has_waiters=waiters~=0 and type(waiters)=='number'
if lease and not has_waiters and fits(lease,request) then
count_holder(lease,request.permits,request.limit,kind)
if commit_grants(lease,{request},must) then return request.grant..' '..now_text end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function explain_refusal()
local last=parse_meta(call('GET',meta_key),'')
if last.is_newer then return must('PTTL',meta_key),last.who end
return 0,''
end
return {0,explain_refusal()}
end
local waiter={token=token,how=args[7],entry=args[8],arrival=args[9],lifetime=args[10],channel_id=args[11]}
local function without_channel(entry)
return (string.gsub(entry,'^(v1 %S+ %d+ %d+ %d+) %S+','%1 -'))
end
local function leave_queue(token,entry)
local ok,refusal=pcall(must,'ZREM',queue_key,entry,without_channel(entry))
if not ok and not string.find(refusal[3],'WRONGTYPE ') then error(refusal) end
call('HDEL',seen_key,token)
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local function is_sharded(channel_id)
return string.sub(channel_id,-1)==':'
end
local function publish(channel_id,message)
if is_sharded(channel_id) then return tonumber(call('SPUBLISH','redlease:notify:'..channel_id..meta_key,message)) end
return tonumber(call('PUBLISH','redlease:notify:'..channel_id,message))
end
local function count_subscribers(channel_id)
if is_sharded(channel_id) then return call('PUBSUB','SHARDNUMSUB','redlease:notify:'..channel_id..meta_key)[2] end
return call('PUBSUB','NUMSUB','redlease:notify:'..channel_id)[2]
end
local remaining,holder,usage
if lease then
local function parse_entry(entry,arrival)
local version,token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
grant=false,subscribed=false,entry=entry,arrival=arrival,lifetime=lifetime+0,
channel_id=channel_id~='-' and channel_id,is_newer=version~='1'}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel_id then return alive end
local subscribers=count_subscribers(waiter.channel_id)
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,granted,caller,asks,heartbeats)
local is_granted={}
for _=1,512 do
if lease.permits>=lease.limit then break end
local is_free=lease.holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local has_share=waiter and (is_granted[waiter.token] or lease.type=='hash' and call('HGET',key,waiter.token))
local is_waiting=is_caller and asks or waiter and not is_caller and not has_share and is_alive(waiter,lease.now,heartbeats)
if is_waiting and waiter.is_newer then
requeue(waiter,lease.retention,heartbeats)
if waiter.channel_id then publish(waiter.channel_id,waiter.token) end
return false,waiter
end
if is_waiting and not fits(lease,waiter) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=math.floor(waiter.lifetime/2) end
count_holder(lease,waiter.permits,waiter.limit,waiter.kind)
granted[#granted+1],is_granted[waiter.token]=waiter,true
end
end
return false
end
local function publish_grant(lease,waiter)
if not waiter.channel_id then return true end
if not waiter.subscribed then
publish(waiter.channel_id,waiter.token)
return false
end
if publish(waiter.channel_id,waiter.token..' '..waiter.grant..' '..lease.now_text..' '..key) then return true end
waiter.remaining=math.floor(waiter.lifetime/2)
if lease.type=='hash' then
pcall(function()
must('PEXPIRE',key,covering_ttl(waiter.remaining))
write_share(lease,waiter)
end)
else
call('PEXPIRE',key,waiter.remaining)
end
return false
end
local function admit(lease,caller,asks)
if lease.permits>=lease.limit then return false,false end
local holders,permits,limit,at_limit=lease.holders,lease.permits,lease.limit,lease.at_limit
local granted,heartbeats,notify_failed={},{},false
local callers_turn,blocked=pop_waiters(lease,granted,caller,asks,heartbeats)
if granted[1] then
local ok,written=pcall(commit_grants,lease,granted,call)
if ok and written then
for index=1,#granted do notify_failed=not publish_grant(lease,granted[index]) or notify_failed end
else
lease.holders,lease.permits,lease.limit,lease.at_limit=holders,permits,limit,at_limit
for _,waiter in ipairs(granted) do requeue(waiter,lease.retention,heartbeats) end
callers_turn=true
end
if not callers_turn and not blocked and lease.permits<lease.limit then
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
if notified>2 then break end
end
return true
end
hint_waiters()
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return notify_failed,callers_turn,blocked
end
local function request_turn(lease,request,waiter,has_waiters)
local _,is_next,blocked=nil,true,nil
if has_waiters then _,is_next,blocked=admit(lease,request.token,true) end
local arrival=blocked and (waiter.arrival or 0)+0
local enters=(is_next or blocked and arrival>0 and arrival<blocked.arrival+0) and fits(lease,request)
local leaves=waiter.how=='l' and not enters or waiter.how and has_waiters and enters
if leaves then leave_queue(request.token,waiter.entry) end
if enters then
count_holder(lease,request.permits,request.limit,request.kind)
if not commit_grants(lease,{request},must) then
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function explain_refusal()
local last=parse_meta(call('GET',meta_key),'')
if last.is_newer then return must('PTTL',meta_key),last.who end
return 0,''
end
return explain_refusal()
end
end
if has_waiters and (enters or leaves) then admit(lease,request.token,false) end
if enters then return end
local function explain_busy(lease,request,blocked)
if lease.holders==0 then return blocked and 1000 or 0,blocked and ' newer-redlease-version' or '' end
if lease.kind=='exclusive' then return lease.newest.remaining,' '..lease.newest.who end
local usage={lease.holders,lease.permits,lease.limit,lease.kind}
if lease.holders>=16 then return math.max(until_sweep(lease),0),' ',usage end
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local shares,binding=list_shares(lease.now),nil
for _,each in ipairs(shares) do
each.permits,each.limit=share_of(each.token)
if each.limit==lease.limit and (not binding or each.grant<binding.grant) then binding=each end
end
table.sort(shares,function(one,other) return one.remaining>other.remaining end)
local remaining=0
for _,waiter in ipairs({request,blocked}) do
local permits,limit=waiter.permits,waiter.limit
for _,each in ipairs(shares) do
permits,limit=permits+each.permits,math.min(limit,each.limit)
if permits>limit or waiter.kind~=lease.kind then remaining=math.max(remaining,each.remaining) end
end
end
return remaining,binding and string.match(binding.details,' .*') or ' ',usage
end
return explain_busy(lease,request,blocked)
end
remaining,holder,usage=request_turn(lease,request,waiter,has_waiters)
if not remaining then return request.grant..' '..now_text end
else
local function has_token_form(value)
return #value==49 and string.match(value,'^%x+()%.%x+$')==17
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function holder_of(token)
local who=parse_meta(call('GET',meta_key),token).who
if who then return who end
return has_token_form(token) and ' ' or ''
end
remaining,holder=must('PTTL',key),holder_of(value)
if waiter.how=='l' then leave_queue(token,waiter.entry) end
end
if not waiter.how or waiter.how=='l' then return {0,remaining,holder,usage} end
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
local subscribers=count_subscribers(waiter.channel_id)
local state=not subscribers and -1 or subscribers>0 and 1 or 0
if waiter.how=='p' and state~=0 and not publish(is_sharded(waiter.channel_id) and 'probe:' or 'probe','') then return -2 end
return state
end
local ahead,arrival=join_queue(waiter,retention,now,now_text)
return {0,remaining,holder,now_text,ahead,arrival,subscription_state(waiter),usage}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view acquire_sha = "55d9ea1faee578a81a72f340566aaa074107e312";

inline constexpr std::string_view adopt_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,token,ttl,retention=keys[1],keys[2],args[1],args[2],args[3]
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function extend_meta(ttl,retention)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
extend_meta(ttl,retention)
end
local function extend_share(token,share,ttl,retention,now)
local remaining,grant=parse_share(share,now)
if remaining<0 then return nil end
must('PEXPIRE',key,covering_ttl(ttl+0))
must('HSET',key,token,to_text(math.floor(now/1000)+math.max(remaining,ttl+0))..' '..grant)
extend_meta(ttl,retention)
return grant
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local function repeat_grant(share,request,ttl,retention,now,now_text)
if share then return extend_share(request.token,share,ttl,retention,now) end
local meta=must('GET',meta_key)
local last=parse_meta(meta,request.token)
if last.spent then return nil end
extend_key(ttl,retention)
if last.since then return last.fence end
local fence,lead=next_fence(last_fence(meta),request.floor,now)
write_meta(to_text(fence),lead,request.token,now_text,request.who,ttl,retention)
return to_text(fence)
end
local function loss_of(token,value,totals)
if not value or totals and string.find(token,'+',1,true) then return 0 end
return -1
end
local value,totals,share=read_key(token)
if not share and value~=token then return {loss_of(token,value,totals)} end
local grant=repeat_grant(share,{token=token,floor='0',who=''},ttl,retention,server_time())
return grant and {1,string.match(grant,'^%d+')} or {0}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view adopt_sha = "faa8fc53cbcfb38279b4a52491203c6c7faa36a8";

inline constexpr std::string_view break_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,queue_key,seen_key=keys[1],keys[2],keys[3],keys[4]
local retention,is_forced=args[1],args[2]=='force'
local fence=not is_forced and args[2]
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function share_of(token)
if string.find(token,'.',1,true)==17 then
local permits,limit=string.match(token,'^%+(%d+)/(%d+)$',50)
if not permits and string.sub(token,50)=='+r' then return 1,1000000,'reader' end
permits,limit=(permits or 0)+0,(limit or 0)+0
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local BLOCK_SIZE=128
local function find_block(full,slot)
local number=slot and (slot - slot % BLOCK_SIZE)/BLOCK_SIZE or (string.find(full,'0',1,true) or #full+1) - 1
return number,string.format('slots:%d',number)
end
local function change_slot(full,number,block,slot)
local index=slot and slot % BLOCK_SIZE or (string.find(block,'0',1,true) or #block+1) - 1
block=string.sub(block,1,index)..(slot and '0' or '1')..string.sub(block,index+2)
if #block==BLOCK_SIZE then
full=string.sub(full,1,number)..(string.find(block,'0',1,true) and '0' or '1')..string.sub(full,number+2)
end
return number*BLOCK_SIZE+index,block,full
end
local function make_lease(key_type,retention,now,now_text,kind,holders,permits,limit,at_limit,earliest,fence,full)
return {kind=kind,holders=holders or 0,permits=permits or 0,limit=limit or 1,at_limit=at_limit or 0,
earliest=earliest or 0,fence=fence or 0,full=full or '',
type=key_type,retention=retention,now=now,now_text=now_text,newest=false}
end
local function count_holder(lease,permits,limit,kind)
if lease.holders==0 or limit<lease.limit then lease.limit,lease.at_limit=limit,0 end
if limit==lease.limit then lease.at_limit=lease.at_limit+1 end
lease.kind,lease.holders,lease.permits=kind,lease.holders+1,lease.permits+permits
end
local function save_totals(lease,...)
must('HSET',key,TOTALS,struct.pack(TOTALS_FORMAT,lease.kind,lease.holders,lease.permits,lease.limit,lease.at_limit,
lease.earliest,lease.fence,lease.full),...)
end
local function until_sweep(lease)
return lease.earliest+(lease.holders - lease.holders % 16)/16 - (lease.now - lease.now % 1000)/1000
end
local function open_lease(totals,token,share,retention,now,now_text)
if not totals then return make_lease(false,retention,now,now_text) end
local lease=make_lease('hash',retention,now,now_text,struct.unpack(TOTALS_FORMAT,totals))
local remaining,grant
if share then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
remaining,grant=parse_share(share,now)
remove_share(lease,token,grant)
end
if lease.holders>0 and until_sweep(lease)<0 then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
local function sweep(lease)
local shares,shortest,longest=list_shares(lease.now),86400000,0
for _,each in ipairs(shares) do
if each.remaining<0 then remove_share(lease,each.token,each.grant) end
end
lease.holders,lease.permits=0,0
for _,each in ipairs(shares) do
if each.remaining>=0 then
count_holder(lease,share_of(each.token))
shortest,longest=math.min(shortest,each.remaining),math.max(longest,each.remaining)
end
end
lease.earliest=math.floor(lease.now/1000)+shortest
if lease.holders>0 then must('PEXPIRE',key,string.format('%d',longest+1)) end
save_totals(lease)
end
sweep(lease)
end
return lease,share and remaining>=0
end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or last.is_newer or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function fits(lease,holder)
local permits=lease.permits+holder.permits
return lease.holders==0 or lease.kind==holder.kind and permits<=holder.limit and permits<=lease.limit
end
local function write_share(lease,holder,...)
local expiry=(lease.now - lease.now % 1000)/1000+holder.remaining
if expiry<lease.earliest then lease.earliest=expiry end
save_totals(lease,holder.token,to_text(expiry)..' '..holder.grant,holder.grant,lease.now_text..' '..holder.who,...)
end
local function write_shares(lease,granted,ttl)
must('PEXPIRE',key,ttl)
if lease.type=='string' then lease.type=must('DEL',key)==0 and 'string' end
if lease.holders==#granted then lease.earliest=math.huge end
for index=1,#granted do
local holder=granted[index]
if holder.kind=='semaphore' and holder.permits==1 then
local number,field=find_block(lease.full)
local slot,block,full=change_slot(lease.full,number,must('HGET',key,field) or '')
holder.grant,lease.full=holder.grant..string.format('/%d',slot),full
write_share(lease,holder,field,block)
else
write_share(lease,holder)
end
end
if lease.type~='hash' then must('PEXPIRE',key,ttl) end
lease.type='hash'
end
local function commit_grants(lease,granted,run)
local fence,lead,longest=lease.fence>0 and lease.fence or last_fence(run('GET',meta_key)),0,1
if not fence then return false end
for index=1,#granted do
local holder=granted[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.grant=to_text(fence)
if holder.remaining>longest then longest=holder.remaining end
end
local newest=granted[#granted]
local ttl=lease.holders>#granted and covering_ttl(longest) or string.format('%d',longest)
write_meta(newest.grant,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
lease.fence,lease.newest=fence,newest
if lease.kind~='exclusive' then
write_shares(lease,granted,ttl)
elseif must('SET',key,newest.token,lease.type and 'XX' or 'NX','PX',ttl) then
lease.type='string'
else
return false
end
return true
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local function is_sharded(channel_id)
return string.sub(channel_id,-1)==':'
end
local function publish(channel_id,message)
if is_sharded(channel_id) then return tonumber(call('SPUBLISH','redlease:notify:'..channel_id..meta_key,message)) end
return tonumber(call('PUBLISH','redlease:notify:'..channel_id,message))
end
local function count_subscribers(channel_id)
if is_sharded(channel_id) then return call('PUBSUB','SHARDNUMSUB','redlease:notify:'..channel_id..meta_key)[2] end
return call('PUBSUB','NUMSUB','redlease:notify:'..channel_id)[2]
end
local function parse_entry(entry,arrival)
local version,token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
grant=false,subscribed=false,entry=entry,arrival=arrival,lifetime=lifetime+0,
channel_id=channel_id~='-' and channel_id,is_newer=version~='1'}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel_id then return alive end
local subscribers=count_subscribers(waiter.channel_id)
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,granted,caller,asks,heartbeats)
local is_granted={}
for _=1,512 do
if lease.permits>=lease.limit then break end
local is_free=lease.holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local has_share=waiter and (is_granted[waiter.token] or lease.type=='hash' and call('HGET',key,waiter.token))
local is_waiting=is_caller and asks or waiter and not is_caller and not has_share and is_alive(waiter,lease.now,heartbeats)
if is_waiting and waiter.is_newer then
requeue(waiter,lease.retention,heartbeats)
if waiter.channel_id then publish(waiter.channel_id,waiter.token) end
return false,waiter
end
if is_waiting and not fits(lease,waiter) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=math.floor(waiter.lifetime/2) end
count_holder(lease,waiter.permits,waiter.limit,waiter.kind)
granted[#granted+1],is_granted[waiter.token]=waiter,true
end
end
return false
end
local function publish_grant(lease,waiter)
if not waiter.channel_id then return true end
if not waiter.subscribed then
publish(waiter.channel_id,waiter.token)
return false
end
if publish(waiter.channel_id,waiter.token..' '..waiter.grant..' '..lease.now_text..' '..key) then return true end
waiter.remaining=math.floor(waiter.lifetime/2)
if lease.type=='hash' then
pcall(function()
must('PEXPIRE',key,covering_ttl(waiter.remaining))
write_share(lease,waiter)
end)
else
call('PEXPIRE',key,waiter.remaining)
end
return false
end
local function admit(lease,caller,asks)
if lease.permits>=lease.limit then return false,false end
local holders,permits,limit,at_limit=lease.holders,lease.permits,lease.limit,lease.at_limit
local granted,heartbeats,notify_failed={},{},false
local callers_turn,blocked=pop_waiters(lease,granted,caller,asks,heartbeats)
if granted[1] then
local ok,written=pcall(commit_grants,lease,granted,call)
if ok and written then
for index=1,#granted do notify_failed=not publish_grant(lease,granted[index]) or notify_failed end
else
lease.holders,lease.permits,lease.limit,lease.at_limit=holders,permits,limit,at_limit
for _,waiter in ipairs(granted) do requeue(waiter,lease.retention,heartbeats) end
callers_turn=true
end
if not callers_turn and not blocked and lease.permits<lease.limit then
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
if notified>2 then break end
end
return true
end
hint_waiters()
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return notify_failed,callers_turn,blocked
end
local function hand_over(token,retention,shares)
local lease=shares
if not shares then
local ok,now,now_text=pcall(server_time)
lease=make_lease('string',retention,ok and now,now_text)
end
local notify_failed=lease.now and admit(lease,token,false)
if lease.holders==0 then
if lease.type then must('DEL',key) end
expire_meta(not shares and token or nil,0,retention)
elseif lease.at_limit==0 then
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
if notified>2 then break end
end
return true
end
hint_waiters()
end
return notify_failed and 2 or 1
end
local function has_token_form(value)
return #value==49 and string.match(value,'^%x+()%.%x+$')==17
end
local function is_foreign(value)
return not has_token_form(value) and not parse_meta(call('GET',meta_key),value).since
end
local value,totals=read_key('')
if not value then return 0 end
if totals then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local now,now_text=server_time()
local was_held=false
for _,each in ipairs(list_shares(now)) do
was_held=was_held or each.remaining>=0
if each.remaining>=0 and string.match(each.grant,'^%d+')==fence then
return hand_over(each.token,retention,(open_lease(totals,each.token,must('HGET',key,each.token),retention,now,now_text)))
end
end
local reply=not fence and hand_over(nil,retention)
return was_held and reply or 0
end
value=must('GET',key)
if #value==0 or #value>256 then return {-4,#value} end
if not is_forced and is_foreign(value) then return {-5,must('PTTL',key)} end
local last=fence and parse_meta(must('GET',meta_key),value)
if last and not (last.since and last.fence==fence) then return 0 end
return hand_over(value,retention)
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view break_sha = "a9229eefb0364c24f98b47d3f85720246bda437d";

inline constexpr std::string_view fenced_get_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local FOUND,MISSING,OTHER=1,0,-4
local key=keys[1]
local value=must('HGET',key,'version')=='1' and must('HGET',key,'value')
if value then return {FOUND,value} end
return {must('EXISTS',key)==1 and OTHER or MISSING}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view fenced_get_sha = "ca557c5f209f3a0cc0f0a8418f805420bd2789a0";

inline constexpr std::string_view fenced_set_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local WRITTEN,STALE,OTHER=1,0,-4
local key,fence=keys[1],args[1]
local newest=must('HGET',key,'fence')
if not newest then
if must('EXISTS',key)==1 then return {OTHER} end
elseif not string.match(newest,'^%d+$') or must('HGET',key,'version')~='1' then
return {OTHER}
elseif tonumber(newest)>fence+0 then
return {STALE,newest}
end
must('HSET',key,'version','1','fence',fence,'value',args[2])
return {WRITTEN,fence}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view fenced_set_sha = "b7f2687d331e1d1c71372d8fc51635f2011387e4";

inline constexpr std::string_view free_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,token=keys[1],args[1]
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function loss_of(token,value,totals)
if not value or totals and string.find(token,'+',1,true) then return 0 end
return -1
end
local value,totals,share=read_key(token)
if value==token then return must('DEL',key) end
if not share then return loss_of(token,value,totals) end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function share_of(token)
if string.find(token,'.',1,true)==17 then
local permits,limit=string.match(token,'^%+(%d+)/(%d+)$',50)
if not permits and string.sub(token,50)=='+r' then return 1,1000000,'reader' end
permits,limit=(permits or 0)+0,(limit or 0)+0
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local BLOCK_SIZE=128
local function find_block(full,slot)
local number=slot and (slot - slot % BLOCK_SIZE)/BLOCK_SIZE or (string.find(full,'0',1,true) or #full+1) - 1
return number,string.format('slots:%d',number)
end
local function change_slot(full,number,block,slot)
local index=slot and slot % BLOCK_SIZE or (string.find(block,'0',1,true) or #block+1) - 1
block=string.sub(block,1,index)..(slot and '0' or '1')..string.sub(block,index+2)
if #block==BLOCK_SIZE then
full=string.sub(full,1,number)..(string.find(block,'0',1,true) and '0' or '1')..string.sub(full,number+2)
end
return number*BLOCK_SIZE+index,block,full
end
local function make_lease(key_type,retention,now,now_text,kind,holders,permits,limit,at_limit,earliest,fence,full)
return {kind=kind,holders=holders or 0,permits=permits or 0,limit=limit or 1,at_limit=at_limit or 0,
earliest=earliest or 0,fence=fence or 0,full=full or '',
type=key_type,retention=retention,now=now,now_text=now_text,newest=false}
end
local function count_holder(lease,permits,limit,kind)
if lease.holders==0 or limit<lease.limit then lease.limit,lease.at_limit=limit,0 end
if limit==lease.limit then lease.at_limit=lease.at_limit+1 end
lease.kind,lease.holders,lease.permits=kind,lease.holders+1,lease.permits+permits
end
local function save_totals(lease,...)
must('HSET',key,TOTALS,struct.pack(TOTALS_FORMAT,lease.kind,lease.holders,lease.permits,lease.limit,lease.at_limit,
lease.earliest,lease.fence,lease.full),...)
end
local function until_sweep(lease)
return lease.earliest+(lease.holders - lease.holders % 16)/16 - (lease.now - lease.now % 1000)/1000
end
local function open_lease(totals,token,share,retention,now,now_text)
if not totals then return make_lease(false,retention,now,now_text) end
local lease=make_lease('hash',retention,now,now_text,struct.unpack(TOTALS_FORMAT,totals))
local remaining,grant
if share then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
remaining,grant=parse_share(share,now)
remove_share(lease,token,grant)
end
if lease.holders>0 and until_sweep(lease)<0 then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
local function sweep(lease)
local shares,shortest,longest=list_shares(lease.now),86400000,0
for _,each in ipairs(shares) do
if each.remaining<0 then remove_share(lease,each.token,each.grant) end
end
lease.holders,lease.permits=0,0
for _,each in ipairs(shares) do
if each.remaining>=0 then
count_holder(lease,share_of(each.token))
shortest,longest=math.min(shortest,each.remaining),math.max(longest,each.remaining)
end
end
lease.earliest=math.floor(lease.now/1000)+shortest
if lease.holders>0 then must('PEXPIRE',key,string.format('%d',longest+1)) end
save_totals(lease)
end
sweep(lease)
end
return lease,share and remaining>=0
end
local lease,was_held=open_lease(totals,token,share,nil,server_time())
if lease.holders==0 then must('DEL',key) end
return was_held and 1 or 0
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view free_sha = "593175cc298a417a726ee12b6fff18440c6c7f8a";

inline constexpr std::string_view inspect_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local TOO_MANY_SHARES=-6
local key,meta_key,queue_key,max_shares=keys[1],keys[2],keys[3],args[1]+0
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local function has_token_form(value)
return #value==49 and string.match(value,'^%x+()%.%x+$')==17
end
local value,totals=read_key('')
local now,now_text=server_time()
local lines
if totals then
local _,holders=struct.unpack(TOTALS_FORMAT,totals)
if max_shares>0 and holders>max_shares then return {TOO_MANY_SHARES} end
lines={}
for _,each in ipairs(list_shares(now)) do
if each.remaining>=0 then lines[#lines+1]=string.format('%s %d %s ',each.token,each.remaining,each.grant)..each.details end
end
end
local last=parse_meta(must('GET',meta_key),not totals and value or '')
local remaining=must('PTTL',key)
local waiters=tonumber(call('ZCARD',queue_key)) or 0
local first=waiters>0 and call('ZRANGE',queue_key,0,99,'WITHSCORES') or {}
if first.err then first={} end
local state=value and 1 or 0
if value and not totals and not last.since and not has_token_form(value) then state=2 end
return {state,remaining,last.fence,last.since or '',now_text,last.who or '',waiters,first,lines}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view inspect_sha = "cd797ab8de0f0e36ccc2b95fd1886bef66f028d8";

inline constexpr std::string_view quorum_acquire_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local GRANTED,BUSY,TOO_LATE=1,0,-1
local key,meta_key=keys[1],keys[2]
local token,ttl,not_after,floor,who,retention=args[1],args[2],args[3],args[4],args[5],args[7]
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local value=must('GET',key)
local meta=must('GET',meta_key)
local last=parse_meta(meta,value or token)
if value and value~=token then
local function has_token_form(value)
return #value==49 and string.match(value,'^%x+()%.%x+$')==17
end
local unnamed=has_token_form(value) and ' ' or ''
return {BUSY,must('PTTL',key),last.who or unnamed,string.sub(value,1,64)}
end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local now,now_text=server_time()
if not_after~='0' and now>not_after+0 then return {TOO_LATE,now_text} end
if last.is_newer then return {BUSY,must('PTTL',meta_key),last.who,''} end
if last.spent then return {BUSY,0,'',''} end
if value then
local function extend_meta(ttl,retention)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
extend_meta(ttl,retention)
end
extend_key(ttl,retention)
if last.since then return {GRANTED,last.fence,now_text,'0'} end
end
local proposed,tolerance=args[6]+0,10000
local fence_time=math.abs(proposed - now)<=tolerance and args[6] or now_text
if proposed==0 or proposed>now+tolerance then proposed=now - 1000000 end
local number,lead=next_fence(last_fence(meta),floor,proposed)
local fence=to_text(number)
write_meta(fence,lead,token,now_text,who,ttl,retention)
if not value and not must('SET',key,token,'NX','PX',ttl) then return {BUSY,0,'',''} end
return {GRANTED,fence,now_text,fence_time}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_acquire_sha = "d5d7a057e1760d5ebadbb58bd73e99a4a6321db7";

inline constexpr std::string_view quorum_break_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,retention,is_forced=keys[1],keys[2],args[1],args[2]=='force'
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function spend_token(token,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token)
if last.spent then return end
local spent='v1 '..last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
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
if type(meta)~='string' or last.is_newer or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local function has_token_form(value)
return #value==49 and string.match(value,'^%x+()%.%x+$')==17
end
local function is_foreign(value)
return not has_token_form(value) and not parse_meta(call('GET',meta_key),value).since
end
local token=must('GET',key)
if not token then return 0 end
if #token==0 or #token>256 then return {-4,#token} end
if not is_forced and is_foreign(token) then return {-5,must('PTTL',key)} end
spend_token(token,retention)
local ends_in=tonumber(call('PTTL',key)) or 0
must('DEL',key)
announce_free()
expire_meta(token,ends_in,retention)
return 1
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_break_sha = "511a4b8c5ce829d6b2fa8550364c60902d1a1157";

inline constexpr std::string_view quorum_raise_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,token,wanted=keys[1],keys[2],args[1],args[2]
local value=must('GET',key)
if value~=token then return {value and -1 or 0} end
local meta=must('GET',meta_key)
local old_fence=string.match(meta or '','^v1 (%d+)')
if not old_fence then return {0} end
if tonumber(old_fence)>=wanted+0 then return {1,old_fence} end
local life=string.format('%.0f',math.max(must('PTTL',meta_key),43200000)+(wanted - old_fence)/1048.576)
must('SET',meta_key,'v1 '..wanted..string.sub(meta,#old_fence+4),'PX',life)
return {1,wanted}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_raise_sha = "bf5a69e7e6d67fad9d3eb4ff6203cd475879b484";

inline constexpr std::string_view quorum_release_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key=keys[1],keys[2]
local token,may_overtake,announces,retention,min_hold=args[1],args[2]=='1',args[3]=='1',args[4],tonumber(args[5])
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or last.is_newer or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local value=must('GET',key)
if value and value~=token then return -1 end
local ends_in
if value and (min_hold or may_overtake) then
local function server_time(time)
time=time or must('TIME')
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
local spent='v1 '..last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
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
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_release_sha = "7e8df3746193016628ead8e67933b837a9463a68";

inline constexpr std::string_view quorum_renew_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key=keys[1],keys[2]
local token,ttl,fence,not_after,who=args[1],args[2],args[3],args[4],args[5]
local age,has_min_hold,retention=args[6],args[7]=='1',args[8]
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function extend_meta(ttl,retention)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
extend_meta(ttl,retention)
end
local value=must('GET',key)
if value==token then
if has_min_hold and parse_meta(must('GET',meta_key),token).spent then return 0 end
extend_key(ttl,retention)
return 1
end
if value then return -1 end
if fence=='0' then return 0 end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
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
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view quorum_renew_sha = "a3e14bd386364d3ea87d031aec498c2912b905d9";

inline constexpr std::string_view record_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,record_key=keys[1],keys[2]
local expected,desired,retention,token=args[1],args[2],args[3],args[4]
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local now=server_time()
local holder=read_key('')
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
return {record,holder==string.match(record,'^v%d ([^ ]+)') and 1 or 0,math.floor(now/1000)}
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view record_sha = "0514cd34a3f0c4daf7fada15b791ec626d4e9852";

inline constexpr std::string_view release_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
local key,queue_key,token=keys[1],keys[3],args[1]
local meta_expiry=args[4] and args[3]
if meta_expiry~='' and call('GET',key)==token and call('ZCARD',queue_key)==0 and call('DEL',key)==1 then
if meta_expiry then call('PEXPIREAT',keys[2],meta_expiry) end
return request_id
end
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local meta_key,seen_key,retention,entry,min_hold=keys[2],keys[4],args[2] or '0',args[4],args[5]
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function share_of(token)
if string.find(token,'.',1,true)==17 then
local permits,limit=string.match(token,'^%+(%d+)/(%d+)$',50)
if not permits and string.sub(token,50)=='+r' then return 1,1000000,'reader' end
permits,limit=(permits or 0)+0,(limit or 0)+0
if permits>=1 and permits<=limit and limit<=1000000 then return permits,limit,'semaphore' end
end
return 1,1,'exclusive'
end
local BLOCK_SIZE=128
local function find_block(full,slot)
local number=slot and (slot - slot % BLOCK_SIZE)/BLOCK_SIZE or (string.find(full,'0',1,true) or #full+1) - 1
return number,string.format('slots:%d',number)
end
local function change_slot(full,number,block,slot)
local index=slot and slot % BLOCK_SIZE or (string.find(block,'0',1,true) or #block+1) - 1
block=string.sub(block,1,index)..(slot and '0' or '1')..string.sub(block,index+2)
if #block==BLOCK_SIZE then
full=string.sub(full,1,number)..(string.find(block,'0',1,true) and '0' or '1')..string.sub(full,number+2)
end
return number*BLOCK_SIZE+index,block,full
end
local function make_lease(key_type,retention,now,now_text,kind,holders,permits,limit,at_limit,earliest,fence,full)
return {kind=kind,holders=holders or 0,permits=permits or 0,limit=limit or 1,at_limit=at_limit or 0,
earliest=earliest or 0,fence=fence or 0,full=full or '',
type=key_type,retention=retention,now=now,now_text=now_text,newest=false}
end
local function count_holder(lease,permits,limit,kind)
if lease.holders==0 or limit<lease.limit then lease.limit,lease.at_limit=limit,0 end
if limit==lease.limit then lease.at_limit=lease.at_limit+1 end
lease.kind,lease.holders,lease.permits=kind,lease.holders+1,lease.permits+permits
end
local function save_totals(lease,...)
must('HSET',key,TOTALS,struct.pack(TOTALS_FORMAT,lease.kind,lease.holders,lease.permits,lease.limit,lease.at_limit,
lease.earliest,lease.fence,lease.full),...)
end
local function until_sweep(lease)
return lease.earliest+(lease.holders - lease.holders % 16)/16 - (lease.now - lease.now % 1000)/1000
end
local function open_lease(totals,token,share,retention,now,now_text)
if not totals then return make_lease(false,retention,now,now_text) end
local lease=make_lease('hash',retention,now,now_text,struct.unpack(TOTALS_FORMAT,totals))
local remaining,grant
if share then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
remaining,grant=parse_share(share,now)
remove_share(lease,token,grant)
end
if lease.holders>0 and until_sweep(lease)<0 then
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function list_shares(now)
local fields,values,shares=must('HGETALL',key),{},{}
for index=1,#fields,2 do values[fields[index]]=fields[index+1] end
for index=1,#fields,2 do
if string.find(fields[index],'+',1,true) then
local remaining,grant=parse_share(fields[index+1],now)
shares[#shares+1]={token=fields[index],remaining=remaining,grant=grant,details=values[grant]}
end
end
return shares
end
local function remove_share(lease,token,grant)
must('HDEL',key,token,grant)
local permits,limit=share_of(token)
lease.holders,lease.permits=lease.holders - 1,lease.permits - permits
if limit==lease.limit then lease.at_limit=lease.at_limit - 1 end
if lease.at_limit==0 then lease.earliest=math.min(lease.earliest,math.floor(lease.now/1000) - 1) end
local slash=string.find(grant,'/',1,true)
if not slash then return save_totals(lease) end
local slot=string.sub(grant,slash+1)+0
local number,field=find_block(lease.full,slot)
local _,block,full=change_slot(lease.full,number,must('HGET',key,field),slot)
lease.full=full
save_totals(lease,field,block)
end
local function sweep(lease)
local shares,shortest,longest=list_shares(lease.now),86400000,0
for _,each in ipairs(shares) do
if each.remaining<0 then remove_share(lease,each.token,each.grant) end
end
lease.holders,lease.permits=0,0
for _,each in ipairs(shares) do
if each.remaining>=0 then
count_holder(lease,share_of(each.token))
shortest,longest=math.min(shortest,each.remaining),math.max(longest,each.remaining)
end
end
lease.earliest=math.floor(lease.now/1000)+shortest
if lease.holders>0 then must('PEXPIRE',key,string.format('%d',longest+1)) end
save_totals(lease)
end
sweep(lease)
end
return lease,share and remaining>=0
end
local is_read,value,totals,share=pcall(read_key,token,string.find(token,'+',1,true))
local lease,was_held
if totals then lease,was_held=open_lease(totals,token,share,retention,server_time()) end
if was_held and lease.holders>0 and not entry and call('ZCARD',queue_key)==0 then return 1 end
local function parse_meta(meta,token)
local fence=type(meta)=='string' and string.match(meta,'^v1 (%d+)')
if not fence then
local is_newer=type(meta)=='string' and string.find(meta,'^v[2-9]')
return is_newer and {fence='0',spent=true,is_newer=true,who=' newer-redlease-version'} or {fence='0'}
end
local since_at=#fence+#token+6
if string.sub(meta,#fence+4,since_at - 1)~=' '..token..' ' then return {fence=fence} end
local since,who,mark=string.match(meta,'^(%d+)(([ -]).*)',since_at)
return {fence=fence,since=since,spent=mark=='-',who=who}
end
local function expire_meta(token,ends_in,retention)
local meta=call('GET',meta_key)
local last=parse_meta(meta,token or '')
if type(meta)~='string' or last.is_newer or token and not last.since then return end
local time=call('TIME')
if time.err then return end
local fence=last.fence+0
local fraction=fence % 1048576
local ahead=((fence - fraction)/1048576 - time[1])*1000+(fraction - time[2])/1000
local delay=ahead>ends_in and math.ceil(ahead) or ends_in
call('PEXPIRE',meta_key,delay>0 and string.format('%.0f',retention+delay) or retention)
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function last_fence(meta)
if not meta or meta.err then return 0 end
local fence=string.match(meta,'^v1 (%d+)')
if fence or not string.find(meta,'^v[2-9]') then return (fence or 0)+0 end
end
local function next_fence(last,floor,now)
local clock=now+(now - now % 1000000)/1000000*(1048576 - 1000000)
local fence=clock
if last>=fence then fence=last+1 end
if floor~='0' and floor+1>fence then fence=floor+1 end
if fence>2^53 - 2 then error({-3}) end
return fence,fence - clock
end
local function write_meta(fence,lead,token,since,who,ttl,retention)
local life='43200000'
if lead>0 or #ttl>7 or #retention>7 then
life=string.format('%.0f',ttl+retention+43200000+math.ceil(lead/1048.576))
end
must('SET',meta_key,'v1 '..fence..' '..token..' '..since..' '..who,'PX',life)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function fits(lease,holder)
local permits=lease.permits+holder.permits
return lease.holders==0 or lease.kind==holder.kind and permits<=holder.limit and permits<=lease.limit
end
local function write_share(lease,holder,...)
local expiry=(lease.now - lease.now % 1000)/1000+holder.remaining
if expiry<lease.earliest then lease.earliest=expiry end
save_totals(lease,holder.token,to_text(expiry)..' '..holder.grant,holder.grant,lease.now_text..' '..holder.who,...)
end
local function write_shares(lease,granted,ttl)
must('PEXPIRE',key,ttl)
if lease.type=='string' then lease.type=must('DEL',key)==0 and 'string' end
if lease.holders==#granted then lease.earliest=math.huge end
for index=1,#granted do
local holder=granted[index]
if holder.kind=='semaphore' and holder.permits==1 then
local number,field=find_block(lease.full)
local slot,block,full=change_slot(lease.full,number,must('HGET',key,field) or '')
holder.grant,lease.full=holder.grant..string.format('/%d',slot),full
write_share(lease,holder,field,block)
else
write_share(lease,holder)
end
end
if lease.type~='hash' then must('PEXPIRE',key,ttl) end
lease.type='hash'
end
local function commit_grants(lease,granted,run)
local fence,lead,longest=lease.fence>0 and lease.fence or last_fence(run('GET',meta_key)),0,1
if not fence then return false end
for index=1,#granted do
local holder=granted[index]
fence,lead=next_fence(fence,holder.floor,lease.now)
holder.grant=to_text(fence)
if holder.remaining>longest then longest=holder.remaining end
end
local newest=granted[#granted]
local ttl=lease.holders>#granted and covering_ttl(longest) or string.format('%d',longest)
write_meta(newest.grant,lead,newest.token,lease.now_text,newest.who,ttl,lease.retention)
lease.fence,lease.newest=fence,newest
if lease.kind~='exclusive' then
write_shares(lease,granted,ttl)
elseif must('SET',key,newest.token,lease.type and 'XX' or 'NX','PX',ttl) then
lease.type='string'
else
return false
end
return true
end
local function queue_life(lifetime,retention)
return string.format('%.0f',math.max(retention+0,lifetime+0,15000))
end
local function is_sharded(channel_id)
return string.sub(channel_id,-1)==':'
end
local function publish(channel_id,message)
if is_sharded(channel_id) then return tonumber(call('SPUBLISH','redlease:notify:'..channel_id..meta_key,message)) end
return tonumber(call('PUBLISH','redlease:notify:'..channel_id,message))
end
local function count_subscribers(channel_id)
if is_sharded(channel_id) then return call('PUBSUB','SHARDNUMSUB','redlease:notify:'..channel_id..meta_key)[2] end
return call('PUBSUB','NUMSUB','redlease:notify:'..channel_id)[2]
end
local function parse_entry(entry,arrival)
local version,token,ttl,lifetime,floor,channel_id,who=string.match(entry,'^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
if not token then return nil end
local permits,limit,kind=share_of(token)
return {
token=token,permits=permits,limit=limit,kind=kind,remaining=ttl+0,floor=floor,who=who,
grant=false,subscribed=false,entry=entry,arrival=arrival,lifetime=lifetime+0,
channel_id=channel_id~='-' and channel_id,is_newer=version~='1'}
end
local function is_alive(waiter,now,heartbeats)
local age=(now - waiter.arrival)/1000
local alive=age>=0 and age<=waiter.lifetime
if age<0 or age>=waiter.lifetime/4 then
local alive_until=tonumber(call('HGET',seen_key,waiter.token))
if alive_until then alive,heartbeats[waiter.token]=alive_until>=now/1000,true end
end
if not alive or not waiter.channel_id then return alive end
local subscribers=count_subscribers(waiter.channel_id)
waiter.subscribed=subscribers and subscribers>0
return subscribers~=0
end
local function requeue(waiter,retention,heartbeats)
call('ZADD',queue_key,waiter.arrival,waiter.entry)
call('PEXPIRE',queue_key,queue_life(waiter.lifetime,retention))
heartbeats[waiter.token]=nil
end
local function pop_waiters(lease,granted,caller,asks,heartbeats)
local is_granted={}
for _=1,512 do
if lease.permits>=lease.limit then break end
local is_free=lease.holders==0
local first=is_free and call('ZPOPMIN',queue_key) or call('ZRANGE',queue_key,0,0,'WITHSCORES')
if not first[1] then return true end
local waiter=parse_entry(first[1],first[2])
local is_caller=waiter and waiter.token==caller
local has_share=waiter and (is_granted[waiter.token] or lease.type=='hash' and call('HGET',key,waiter.token))
local is_waiting=is_caller and asks or waiter and not is_caller and not has_share and is_alive(waiter,lease.now,heartbeats)
if is_waiting and waiter.is_newer then
requeue(waiter,lease.retention,heartbeats)
if waiter.channel_id then publish(waiter.channel_id,waiter.token) end
return false,waiter
end
if is_waiting and not fits(lease,waiter) then
heartbeats[waiter.token]=nil
return false,waiter
end
if not is_free and call('ZREM',queue_key,first[1])~=1 then return true end
if is_waiting then
if is_caller then return true end
if not waiter.subscribed then waiter.remaining=math.floor(waiter.lifetime/2) end
count_holder(lease,waiter.permits,waiter.limit,waiter.kind)
granted[#granted+1],is_granted[waiter.token]=waiter,true
end
end
return false
end
local function publish_grant(lease,waiter)
if not waiter.channel_id then return true end
if not waiter.subscribed then
publish(waiter.channel_id,waiter.token)
return false
end
if publish(waiter.channel_id,waiter.token..' '..waiter.grant..' '..lease.now_text..' '..key) then return true end
waiter.remaining=math.floor(waiter.lifetime/2)
if lease.type=='hash' then
pcall(function()
must('PEXPIRE',key,covering_ttl(waiter.remaining))
write_share(lease,waiter)
end)
else
call('PEXPIRE',key,waiter.remaining)
end
return false
end
local function admit(lease,caller,asks)
if lease.permits>=lease.limit then return false,false end
local holders,permits,limit,at_limit=lease.holders,lease.permits,lease.limit,lease.at_limit
local granted,heartbeats,notify_failed={},{},false
local callers_turn,blocked=pop_waiters(lease,granted,caller,asks,heartbeats)
if granted[1] then
local ok,written=pcall(commit_grants,lease,granted,call)
if ok and written then
for index=1,#granted do notify_failed=not publish_grant(lease,granted[index]) or notify_failed end
else
lease.holders,lease.permits,lease.limit,lease.at_limit=holders,permits,limit,at_limit
for _,waiter in ipairs(granted) do requeue(waiter,lease.retention,heartbeats) end
callers_turn=true
end
if not callers_turn and not blocked and lease.permits<lease.limit then
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
if notified>2 then break end
end
return true
end
hint_waiters()
end
end
for token in pairs(heartbeats) do call('HDEL',seen_key,token) end
return notify_failed,callers_turn,blocked
end
local function hand_over(token,retention,shares)
local lease=shares
if not shares then
local ok,now,now_text=pcall(server_time)
lease=make_lease('string',retention,ok and now,now_text)
end
local notify_failed=lease.now and admit(lease,token,false)
if lease.holders==0 then
if lease.type then must('DEL',key) end
expire_meta(not shares and token or nil,0,retention)
elseif lease.at_limit==0 then
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
if notified>2 then break end
end
return true
end
hint_waiters()
end
return notify_failed and 2 or 1
end
local function loss_of(token,value,totals)
if not value or totals and string.find(token,'+',1,true) then return 0 end
return -1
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
local spent='v1 '..last.fence..' '..token..' '..(last.since or '0')..'-'..string.sub(last.who or '',2)
if type(meta)=='string' then
call('SET',meta_key,spent,'KEEPTTL')
else
call('SET',meta_key,spent,'PX',retention)
end
end
local function hint_waiters()
local notified=0
for _,entry in ipairs(call('ZRANGE',queue_key,0,15)) do
local waiter,channel_id=string.match(entry,'^v%d (%S+) %d+ %d+ %d+ (%S+)')
if waiter and channel_id~='-' then
local receivers=publish(channel_id,waiter)
if not receivers then return false end
notified=notified+receivers
end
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
local reply=loss_of(token,value,totals)
if value==token then
reply=release_exclusive()
elseif lease then
local handed_over=hand_over(token,retention,lease)
reply=was_held and handed_over or lease.holders>0 and reply or 0
elseif not value then
expire_meta(token,0,retention)
end
if entry and entry~='' then
local function without_channel(entry)
return (string.gsub(entry,'^(v1 %S+ %d+ %d+ %d+) %S+','%1 -'))
end
local function leave_queue(token,entry)
local ok,refusal=pcall(must,'ZREM',queue_key,entry,without_channel(entry))
if not ok and not string.find(refusal[3],'WRONGTYPE ') then error(refusal) end
call('HDEL',seen_key,token)
end
leave_queue(token,entry)
end
if not is_read then error(value,0) end
return reply
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view release_sha = "d2befad5767a2f2dec0ca9b50d350dbfbeb5b882";

inline constexpr std::string_view renew_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,meta_key,token,ttl,retention=keys[1],keys[2],args[1],args[2],args[3]
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function extend_meta(ttl,retention)
if not retention then return end
local meta_life,needed=call('PTTL',meta_key),ttl+retention
if type(meta_life)=='number' and meta_life>=0 and meta_life<needed+21600000 then
call('PEXPIRE',meta_key,string.format('%.0f',needed+43200000))
end
end
local function extend_key(ttl,retention)
local remaining=must('PTTL',key)
must('PEXPIRE',key,remaining<ttl+0 and ttl or remaining)
extend_meta(ttl,retention)
end
local value,totals,share=read_key(token,string.find(token,'+',1,true))
if value==token then
extend_key(ttl,retention)
return 1
end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local function covering_ttl(ttl)
local remaining=must('PTTL',key)
if remaining<0 then remaining=86400000 end
return string.format('%d',remaining>ttl and remaining or ttl)
end
local function to_text(number)
local low=number % 10000000
return string.format('%d%07d',(number - low)/10000000,low)
end
local function extend_share(token,share,ttl,retention,now)
local remaining,grant=parse_share(share,now)
if remaining<0 then return nil end
must('PEXPIRE',key,covering_ttl(ttl+0))
must('HSET',key,token,to_text(math.floor(now/1000)+math.max(remaining,ttl+0))..' '..grant)
extend_meta(ttl,retention)
return grant
end
local function loss_of(token,value,totals)
if not value or totals and string.find(token,'+',1,true) then return 0 end
return -1
end
if share and extend_share(token,share,ttl,retention,(server_time())) then return 1 end
return loss_of(token,value,totals)
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view renew_sha = "c6ebd71d82c48f7455dc88dffcf5a4e138c889d6";

inline constexpr std::string_view time_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
return must('TIME')
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view time_sha = "b7fd816136cbe6dd70adc8bfcbe0f05a0884fe7b";

inline constexpr std::string_view touch_script = R"lua(local keys,args=KEYS,ARGV
local request_id=args[#args]
local call=redis.pcall
args[#args]=nil
local type=type
local function must(command,...)
local reply=call(command,...)
if reply and reply~=0 and type(reply)=='table' and reply.err then error({-2,command,reply.err,... or keys[1] or ''}) end
return reply
end
local finished,script_reply=pcall(function()
local key,token=keys[1],args[1]
local TOTALS='redlease:shares:1'
local TOTALS_FORMAT='<sdddddds'
local function read_key(token,expects_hash)
local fields=expects_hash and call('HMGET',key,TOTALS,token)
if fields and fields[1] then return true,fields[1],fields[2] end
local value=call('GET',key)
local is_other_type=value and value.err
if is_other_type and not string.find(value.err,'WRONGTYPE ') then must('GET',key) end
fields=fields or is_other_type and call('HMGET',key,TOTALS,token)
if fields and fields.err and not string.find(fields.err,'WRONGTYPE ') then must('HMGET',key,TOTALS) end
if not is_other_type then return value end
if fields[1] then return true,fields[1],string.find(token,'+',1,true) and fields[2] end
if (not fields.err or tonumber(call('ZCARD',key))) and must('PTTL',key)>=0 then return '' end
must('GET',key)
end
local function server_time(time)
time=time or must('TIME')
local micros=time[2]..''
if #micros<6 then micros=string.format('%06d',micros) end
return time[1]*1000000+micros,time[1]..micros
end
local function parse_share(share,now)
local space=string.find(share,' ',1,true)
return string.sub(share,1,space) - (now - now % 1000)/1000,string.sub(share,space+1)
end
local value,_,share=read_key(token)
local share_left=share and parse_share(share,(server_time()))
if value~=token and (not share or share_left<0) then return -2 end
local left=must('PTTL',key)
if left>0 then must('PEXPIRE',key,left) end
if left<0 and share then must('HSET',key,token,share) end
if left<0 and not share then must('SET',key,value) end
return share_left or left
end)
if script_reply==1 then return request_id end
local reply_type=type(script_reply)
if reply_type=='table' then
script_reply[#script_reply+1]=request_id
return script_reply
end
if not finished then error(script_reply,0) end
return request_id..(reply_type=='number' and ':' or ' ')..script_reply
)lua";
inline constexpr std::string_view touch_sha = "8b850b4594150718e4c1efdcf4d27a40550278cc";

}  // namespace redlease::inline v0::detail::lua
