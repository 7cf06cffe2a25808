function X(s,r,e,o,n){let i=1+s/r+s*s,c=2*(s*s-1),h=1-s/r+s*s,l=0,m=0;return b=>{let y=b+1e-20,g=(e*y+l)/i;return l=o*y-c*g+m,m=n*y-h*g,g}}function z(s,r,e){return X(Math.tan(Math.PI*s/e),r,1,-2,1)}function Y(s,r,e){let o=Math.tan(Math.PI*s/e);return X(o,r,o*o,2*o*o,o*o)}var u=48e3,Pt=1530,Ft=7700,$=24,[J,_t]=[26,20],[Mt,Rt,K]=[.5,3,.006],R=1e-12,S=2047,St=Float64Array.from({length:$},(s,r)=>{let e=2*Ft/u;return r===0?e/2:Math.sin(Math.PI*e*r)/(Math.PI*r)*Math.cos(Math.PI*r/(2*$))**2}),k=class{missing=0;#t=new Float32Array(S+1);#e=[z(200,Math.SQRT1_2,u),Y(4e3,Math.SQRT1_2,u)];#i=[Z(),Z()];#a={noise:0,speech:0,topBefore:0,topAfter:0};#r;#s=0;#o=0;#n=0;constructor(r){this.#r=new Float32Array(r)}process(r,e,o){this.#l(r,o);let n=tt(o),i=tt(e);if(!(i>0&&i<4)){n>R&&(this.missing+=o.length);return}this.missing=0;let c=this.#o,h=this.#n;n>R&&this.#c(o,e,i);for(let l=0;l<o.length;l++){let m=(l+1)/o.length,b=e[l]+this.#r[l]*(h+m*(this.#n-h));o[l]+=(b-o[l])*(c+m*(this.#o-c))}}#l(r,e){let o=this.#t;for(let n=0;n<e.length;n++){this.#s=this.#s+1&S,o[this.#s]=r[n];let i=this.#s-Pt,c=0;for(let h=0;h<$;h++)c+=St[h]*(o[i-h&S]+o[i+h&S]);e[n]=o[i&S],this.#r[n]=e[n]-c}}#c(r,e,o){let n=this.#a;for(let c=0;c<r.length;c++){let h=r[c]-this.#r[c];n.noise+=(this.#e[0](this.#e[1](h-e[c]))**2-n.noise)/(Mt*u),n.topBefore+=(this.#i[0](h)**2-n.topBefore)/(K*u),n.topAfter+=(this.#i[1](e[c])**2-n.topAfter)/(K*u)}o>n.speech/30&&(n.speech+=(o-n.speech)*r.length/(Rt*u));let i=10*Math.log10((n.speech+R)/(n.noise+R));this.#o=Math.max(0,Math.min(1,(J-i)/(J-_t))),this.#n=Math.min(1,n.topAfter/(n.topBefore+R))}};function Z(){let[s,r]=[z(4500,.54,u),z(4500,1.31,u)];return e=>r(s(e))}function tt(s){let r=0;for(let e of s)r+=e*e;return r/s.length}var v=globalThis,x={rate:v.sampleRate,Base:v.AudioWorkletProcessor,register:v.registerProcessor?.bind(v)},O;Object.defineProperty(v,"sampleRate",{value:u});Object.assign(v,{registerProcessor:(s,r)=>O=r,AudioWorkletProcessor:class{port={addEventListener:()=>{}}}});var B=Float32Array.BYTES_PER_ELEMENT,et=16e3,rt=48e3,xt=class{constructor(s,r={}){if(this.module=s,this.sampleRate=r.sampleRate??16e3,this.sampleRate!==16e3&&this.sampleRate!==48e3)throw Error(`Unsupported sample rate: ${String(this.sampleRate)}.`);if(this.frameSize=this.sampleRate===48e3?768:256,this.processNative=this.sampleRate===48e3?s._gtcrn_process_48k:s._gtcrn_process,this.state=s._gtcrn_create(),!this.state)throw Error("Failed to create GTCRN state.");if(this.inPtr=s._malloc(this.frameSize*B),this.outPtr=s._malloc(this.frameSize*B),!this.inPtr||!this.outPtr)throw this.destroy(),Error("Failed to allocate frame buffers.")}process(s){if(!this.state)throw Error("GtcrnProcessor is destroyed.");if(s.length!==this.frameSize)throw Error(`frame must have exactly ${this.frameSize} samples at ${this.sampleRate} Hz.`);return this.module.HEAPF32.set(s,this.inPtr/B),this.processNative(this.state,this.inPtr,this.outPtr),this.module.HEAPF32.slice(this.outPtr/B,this.outPtr/B+this.frameSize)}destroy(){this.inPtr&&this.module._free(this.inPtr),this.outPtr&&this.module._free(this.outPtr),this.state&&this.module._gtcrn_destroy(this.state),this.inPtr=this.outPtr=this.state=0}},Bt=(async function(s={}){var r,e=s,o=!0,n=typeof WorkerGlobalScope<"u";typeof process=="object"&&process.versions?.node&&process.type;var i=import.meta.url,c="";function h(t){return c+t}var l,m;if(o||n){try{c=new URL(".",i).href}catch{}n&&(m=t=>{var a=new XMLHttpRequest;return a.open("GET",t,!1),a.responseType="arraybuffer",a.send(null),new Uint8Array(a.response)}),l=async t=>{var a=await fetch(t,{credentials:"same-origin"});if(a.ok)return a.arrayBuffer();throw Error(a.status+" : "+a.url)}}console.log.bind(console);var b=console.error.bind(console),y,g=!1,U,H,C,W,G=!1;function L(){var t=C.buffer;new Int8Array(t),new Int16Array(t),W=new Uint8Array(t),new Uint16Array(t),new Int32Array(t),new Uint32Array(t),e.HEAPF32=new Float32Array(t),new Float64Array(t),new BigInt64Array(t),new BigUint64Array(t)}function ot(){G=!0,_.d()}var P=0,F=null;function nt(t){P++}function at(t){if(P--,P==0&&F){var a=F;F=null,a()}}function j(t){t="Aborted("+t+")",b(t),g=!0,t+=". Build with -sASSERTIONS for more info.";var a=new WebAssembly.RuntimeError(t);throw H?.(a),a}var T;function it(){return e.locateFile?h("gtcrn.wasm"):new URL("gtcrn.wasm",import.meta.url).href}function lt(t){if(t==T&&y)return new Uint8Array(y);if(m)return m(t);throw"both async and sync fetching of the wasm failed"}async function ct(t){if(!y)try{var a=await l(t);return new Uint8Array(a)}catch{}return lt(t)}async function ht(t,a){try{var p=await ct(t);return await WebAssembly.instantiate(p,a)}catch(f){b(`failed to asynchronously prepare wasm: ${f}`),j(f)}}async function ft(t,a,p){if(!t&&typeof WebAssembly.instantiateStreaming=="function")try{var f=fetch(a,{credentials:"same-origin"});return await WebAssembly.instantiateStreaming(f,p)}catch(d){b(`wasm streaming compile failed: ${d}`),b("falling back to ArrayBuffer instantiation")}return ht(a,p)}function ut(){return{a:vt}}async function mt(){function t(f,d){return _=f.exports,C=_.c,L(),At(_),at("wasm-instantiate"),_}nt("wasm-instantiate");function a(f){return t(f.instance)}var p=ut();return T??(T=it()),a(await ft(y,T,p))}var q=typeof TextDecoder<"u"?new TextDecoder:void 0,pt=(t,a=0,p=NaN)=>{for(var f=a+p,d=a;t[d]&&!(d>=f);)++d;if(d-a>16&&t.buffer&&q)return q.decode(t.subarray(a,d));for(var M="";a<d;){var w=t[a++];if(!(w&128)){M+=String.fromCharCode(w);continue}var N=t[a++]&63;if((w&224)==192){M+=String.fromCharCode((w&31)<<6|N);continue}var Q=t[a++]&63;if(w=(w&240)==224?(w&15)<<12|N<<6|Q:(w&7)<<18|N<<12|Q<<6|t[a++]&63,w<65536)M+=String.fromCharCode(w);else{var V=w-65536;M+=String.fromCharCode(55296|V>>10,56320|V&1023)}}return M},I=(t,a)=>t?pt(W,t,a):"",dt=(t,a,p,f)=>j(`Assertion failed: ${I(t)}, at: `+[a?I(a):"unknown filename",p,f?I(f):"unknown function"]),yt=()=>2147483648,wt=(t,a)=>Math.ceil(t/a)*a,bt=t=>{var a=(t-C.buffer.byteLength+65535)/65536|0;try{return C.grow(a),L(),1}catch{}},gt=t=>{var a=W.length;t>>>=0;var p=yt();if(t>p)return!1;for(var f=1;f<=4;f*=2){var d=a*(1+.2/f);if(d=Math.min(d,t+100663296),bt(Math.min(p,wt(Math.max(t,d),65536))))return!0}return!1};e.wasmBinary&&(y=e.wasmBinary);function At(t){e._gtcrn_create=t.e,e._free=t.f,e._gtcrn_destroy=t.g,e._gtcrn_model_run=t.h,e._gtcrn_process=t.i,e._gtcrn_process_48k=t.j,e._malloc=t.k}var vt={a:dt,b:gt},_=await mt();function D(){if(P>0){F=D;return}if(P>0){F=D;return}function t(){e.calledRun=!0,!g&&(ot(),U?.(e))}t()}return D(),r=G?e:new Promise((t,a)=>{U=t,H=a}),r}),Et=(s,r,e)=>{let o=new xt(s,{sampleRate:r===48e3?rt:et}),n=o.frameSize,i=n/e;if(n%e!==0)throw Error(`GTCRN frame size must be divisible by bufferSize. (was ${n}/${e}).`);let c=new Float32Array(n),h=new Float32Array(n),l=0,m=i-1;return{process:(b,y)=>{if(c.set(b,l*e),l===i-1)h.set(o.process(c)),y.set(h.subarray(0,e)),m=1%i;else{let g=m*e;y.set(h.subarray(g,g+e)),m=(m+1)%i}l=(l+1)%i},destroy:()=>{o.destroy()}}},Ct=(s,{bufferSize:r,maxChannels:e,sampleRate:o})=>{if(r!==128)throw Error(`bufferSize must be 128. (was ${r}).`);if(o!==16e3&&o!==48e3)throw Error(`GTCRN supports only ${et}Hz and ${rt}Hz. (was ${o}Hz).`);let n=Array.from({length:e},()=>Et(s,o,r));return{process:(i,c)=>{let h=Math.min(i.length,e);for(let l=0;l<h;l++)n[l].process(i[l],c[l])},destroy:()=>{for(let i of n)i.destroy()}}},Tt=class extends AudioWorkletProcessor{constructor(s){super(),this.destroyed=!1,this.port.addEventListener("message",r=>{r.data==="destroy"&&this.destroy()}),(async()=>{let r=await Bt({locateFile:e=>e,wasmBinary:s.processorOptions.wasmBinary});this.processor=Ct(r,{bufferSize:128,maxChannels:s.processorOptions.maxChannels,sampleRate}),this.destroyed&&this.destroy()})()}process(s,r,e){return!this.destroyed&&(s.length===0||!s[0]||s[0]?.length===0||!this.processor||this.processor.process(s[0],r[0]),!0)}destroy(){this.destroyed=!0,this.processor?.destroy(),this.processor=void 0}};registerProcessor("@sapphi-red/web-noise-suppressor/gtcrn",Tt);var A=128,st=u/10,zt=16*A,kt=20/u,E=class{gain=1;#t;#e;#i=new k(A);#a=new Float32Array(A);#r=new Float32Array(A);#s=new Float32Array(A);#o=!1;#n=0;#l=0;#c=1;constructor(r,e){this.#t=new O({processorOptions:{wasmBinary:r,maxChannels:1}}),this.#e=e}started(){return this.#o?!0:(this.#t.process([[this.#a.fill(1e-5)]],[[this.#r]]),this.#o=this.#r.some(Boolean),this.#o&&this.#e(0),this.#o)}process(r){for(let e=0;e<r.length;e++){let o=this.#n++%A;this.#l=r[e]===0?this.#l+1:0,this.#a[o]=r[e],r[e]=this.#s[o]*(this.#c+=(this.gain-this.#c)*kt),o===A-1&&this.#h()}}#h(){this.#l>st?this.#s.fill(0):(this.#t.process([[this.#a]],[[this.#r]]),this.#i.process(this.#a,this.#r,this.#s)),this.#n%zt===0&&this.#i.missing<st&&this.#e(this.#n)}};function Wt(s){class r extends s{#t;#e=!1;constructor(){super(),this.port.onmessage=({data:{model:o,gain:n,close:i}})=>{o&&(this.#t=new E(o,c=>this.port.postMessage(1e3*c/x.rate))),n&&this.#t&&(this.#t.gain=n),i&&(this.#e=!0)}}process(o,n){let i=n[0]?.[0];return i?.fill(0).set(o[0]?.[0]??[]),i&&this.#t?.started()&&this.#t.process(i),!this.#e}}x.register?.("noise-filter",r)}function It(){let s,r,e=n=>{let{numberOfFrames:i,sampleRate:c,timestamp:h}=n,l=new Float32Array(i);if(n.copyTo(l,{planeIndex:0,format:"f32-planar"}),n.close(),c===u)return s.process(l),r.write(new AudioData({format:"f32-planar",numberOfChannels:1,numberOfFrames:i,sampleRate:c,timestamp:h,data:l}))},o=()=>s.started()||setTimeout(o,5);onmessage=({data:{model:n,gain:i,readable:c,writable:h}})=>{h&&(r=h.getWriter()),i&&(s.gain=i),c?.pipeTo(new WritableStream({write:e})).catch(()=>{}),n&&(s=new E(n,l=>postMessage(1e3*l/u)),o())}}x.Base?Wt(x.Base):It();
/*! Bundled license information:

@sapphi-red/web-noise-suppressor/dist/gtcrn/workletProcessor.js:
  (*!
  * GTCRN
  *
  * MIT License
  * 
  * Copyright (c) 2024 Rong Xiaobin
  * 
  * Permission is hereby granted, free of charge, to any person obtaining a copy
  * of this software and associated documentation files (the "Software"), to deal
  * in the Software without restriction, including without limitation the rights
  * to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
  * copies of the Software, and to permit persons to whom the Software is
  * furnished to do so, subject to the following conditions:
  * 
  * The above copyright notice and this permission notice shall be included in all
  * copies or substantial portions of the Software.
  * 
  * THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
  * IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
  * FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
  * AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
  * LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
  * OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
  * SOFTWARE.
  *)
  (*!
  * pffft
  *
  * Copyright (c) 2020  Dario Mambro ( dario.mambro@gmail.com )
  * Copyright (c) 2019  Hayati Ayguen ( h_ayguen@web.de )
  * Copyright (c) 2013  Julien Pommier ( pommier@modartt.com )
  * 
  * Copyright (c) 2004 the University Corporation for Atmospheric
  * Research ("UCAR"). All rights reserved. Developed by NCAR's
  * Computational and Information Systems Laboratory, UCAR,
  * www.cisl.ucar.edu.
  * 
  * Redistribution and use of the Software in source and binary forms,
  * with or without modification, is permitted provided that the
  * following conditions are met:
  * 
  * - Neither the names of NCAR's Computational and Information Systems
  * Laboratory, the University Corporation for Atmospheric Research,
  * nor the names of its sponsors or contributors may be used to
  * endorse or promote products derived from this Software without
  * specific prior written permission.  
  * 
  * - Redistributions of source code must retain the above copyright
  * notices, this list of conditions, and the disclaimer below.
  * 
  * - Redistributions in binary form must reproduce the above copyright
  * notice, this list of conditions, and the disclaimer below in the
  * documentation and/or other materials provided with the
  * distribution.
  * 
  * THIS SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND,
  * EXPRESS OR IMPLIED, INCLUDING, BUT NOT LIMITED TO THE WARRANTIES OF
  * MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND
  * NONINFRINGEMENT. IN NO EVENT SHALL THE CONTRIBUTORS OR COPYRIGHT
  * HOLDERS BE LIABLE FOR ANY CLAIM, INDIRECT, INCIDENTAL, SPECIAL,
  * EXEMPLARY, OR CONSEQUENTIAL DAMAGES OR OTHER LIABILITY, WHETHER IN AN
  * ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN
  * CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS WITH THE
  * SOFTWARE.
  *)
*/
