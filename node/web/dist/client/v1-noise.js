function X(s,r,e,o,n){let a=1+s/r+s*s,c=2*(s*s-1),h=1-s/r+s*s,l=0,m=0;return b=>{let y=b+1e-20,g=(e*y+l)/a;return l=o*y-c*g+m,m=n*y-h*g,g}}function T(s,r,e){return X(Math.tan(Math.PI*s/e),r,1,-2,1)}function Y(s,r,e){let o=Math.tan(Math.PI*s/e);return X(o,r,o*o,2*o*o,o*o)}var u=48e3,Pt=1530,Ft=7700,$=24,[J,_t]=[26,20],[Mt,St,K]=[.5,3,.006],M=1e-12,S=2047,Rt=Float64Array.from({length:$},(s,r)=>{let e=2*Ft/u;return r===0?e/2:Math.sin(Math.PI*e*r)/(Math.PI*r)*Math.cos(Math.PI*r/(2*$))**2}),z=class{missing=0;#t=new Float32Array(S+1);#e=[T(200,Math.SQRT1_2,u),Y(4e3,Math.SQRT1_2,u)];#a=[Z(),Z()];#i={noise:0,speech:0,topBefore:0,topAfter:0};#r;#s=0;#o=0;#n=0;constructor(r){this.#r=new Float32Array(r)}process(r,e,o){this.#l(r,o);let n=tt(o),a=tt(e);if(!(a>0&&a<4)){n>M&&(this.missing+=o.length);return}this.missing=0;let c=this.#o,h=this.#n;n>M&&this.#c(o,e,a);for(let l=0;l<o.length;l++){let m=(l+1)/o.length,b=e[l]+this.#r[l]*(h+m*(this.#n-h));o[l]+=(b-o[l])*(c+m*(this.#o-c))}}#l(r,e){let o=this.#t;for(let n=0;n<e.length;n++){this.#s=this.#s+1&S,o[this.#s]=r[n];let a=this.#s-Pt,c=0;for(let h=0;h<$;h++)c+=Rt[h]*(o[a-h&S]+o[a+h&S]);e[n]=o[a&S],this.#r[n]=e[n]-c}}#c(r,e,o){let n=this.#i;for(let c=0;c<r.length;c++){let h=r[c]-this.#r[c];n.noise+=(this.#e[0](this.#e[1](h-e[c]))**2-n.noise)/(Mt*u),n.topBefore+=(this.#a[0](h)**2-n.topBefore)/(K*u),n.topAfter+=(this.#a[1](e[c])**2-n.topAfter)/(K*u)}o>n.speech/30&&(n.speech+=(o-n.speech)*r.length/(St*u));let a=10*Math.log10((n.speech+M)/(n.noise+M));this.#o=Math.max(0,Math.min(1,(J-a)/(J-_t))),this.#n=Math.min(1,n.topAfter/(n.topBefore+M))}};function Z(){let[s,r]=[T(4500,.54,u),T(4500,1.31,u)];return e=>r(s(e))}function tt(s){let r=0;for(let e of s)r+=e*e;return r/s.length}var R=globalThis,k={Base:R.AudioWorkletProcessor,register:R.registerProcessor?.bind(R)},U;R.sampleRate??=u;Object.assign(R,{registerProcessor:(s,r)=>U=r,AudioWorkletProcessor:class{port={addEventListener:()=>{}}}});var x=Float32Array.BYTES_PER_ELEMENT,et=16e3,rt=48e3,xt=class{constructor(s,r={}){if(this.module=s,this.sampleRate=r.sampleRate??16e3,this.sampleRate!==16e3&&this.sampleRate!==48e3)throw Error(`Unsupported sample rate: ${String(this.sampleRate)}.`);if(this.frameSize=this.sampleRate===48e3?768:256,this.processNative=this.sampleRate===48e3?s._gtcrn_process_48k:s._gtcrn_process,this.state=s._gtcrn_create(),!this.state)throw Error("Failed to create GTCRN state.");if(this.inPtr=s._malloc(this.frameSize*x),this.outPtr=s._malloc(this.frameSize*x),!this.inPtr||!this.outPtr)throw this.destroy(),Error("Failed to allocate frame buffers.")}process(s){if(!this.state)throw Error("GtcrnProcessor is destroyed.");if(s.length!==this.frameSize)throw Error(`frame must have exactly ${this.frameSize} samples at ${this.sampleRate} Hz.`);return this.module.HEAPF32.set(s,this.inPtr/x),this.processNative(this.state,this.inPtr,this.outPtr),this.module.HEAPF32.slice(this.outPtr/x,this.outPtr/x+this.frameSize)}destroy(){this.inPtr&&this.module._free(this.inPtr),this.outPtr&&this.module._free(this.outPtr),this.state&&this.module._gtcrn_destroy(this.state),this.inPtr=this.outPtr=this.state=0}},Bt=(async function(s={}){var r,e=s,o=!0,n=typeof WorkerGlobalScope<"u";typeof process=="object"&&process.versions?.node&&process.type;var a=import.meta.url,c="";function h(t){return c+t}var l,m;if(o||n){try{c=new URL(".",a).href}catch{}n&&(m=t=>{var i=new XMLHttpRequest;return i.open("GET",t,!1),i.responseType="arraybuffer",i.send(null),new Uint8Array(i.response)}),l=async t=>{var i=await fetch(t,{credentials:"same-origin"});if(i.ok)return i.arrayBuffer();throw Error(i.status+" : "+i.url)}}console.log.bind(console);var b=console.error.bind(console),y,g=!1,H,O,E,W,G=!1;function L(){var t=E.buffer;new Int8Array(t),new Int16Array(t),W=new Uint8Array(t),new Uint16Array(t),new Int32Array(t),new Uint32Array(t),e.HEAPF32=new Float32Array(t),new Float64Array(t),new BigInt64Array(t),new BigUint64Array(t)}function ot(){G=!0,F.d()}var v=0,P=null;function nt(t){v++}function it(t){if(v--,v==0&&P){var i=P;P=null,i()}}function j(t){t="Aborted("+t+")",b(t),g=!0,t+=". Build with -sASSERTIONS for more info.";var i=new WebAssembly.RuntimeError(t);throw O?.(i),i}var C;function at(){return e.locateFile?h("gtcrn.wasm"):new URL("gtcrn.wasm",import.meta.url).href}function lt(t){if(t==C&&y)return new Uint8Array(y);if(m)return m(t);throw"both async and sync fetching of the wasm failed"}async function ct(t){if(!y)try{var i=await l(t);return new Uint8Array(i)}catch{}return lt(t)}async function ht(t,i){try{var p=await ct(t);return await WebAssembly.instantiate(p,i)}catch(f){b(`failed to asynchronously prepare wasm: ${f}`),j(f)}}async function ft(t,i,p){if(!t&&typeof WebAssembly.instantiateStreaming=="function")try{var f=fetch(i,{credentials:"same-origin"});return await WebAssembly.instantiateStreaming(f,p)}catch(d){b(`wasm streaming compile failed: ${d}`),b("falling back to ArrayBuffer instantiation")}return ht(i,p)}function ut(){return{a:vt}}async function mt(){function t(f,d){return F=f.exports,E=F.c,L(),At(F),it("wasm-instantiate"),F}nt("wasm-instantiate");function i(f){return t(f.instance)}var p=ut();return C??(C=at()),i(await ft(y,C,p))}var q=typeof TextDecoder<"u"?new TextDecoder:void 0,pt=(t,i=0,p=NaN)=>{for(var f=i+p,d=i;t[d]&&!(d>=f);)++d;if(d-i>16&&t.buffer&&q)return q.decode(t.subarray(i,d));for(var _="";i<d;){var w=t[i++];if(!(w&128)){_+=String.fromCharCode(w);continue}var N=t[i++]&63;if((w&224)==192){_+=String.fromCharCode((w&31)<<6|N);continue}var Q=t[i++]&63;if(w=(w&240)==224?(w&15)<<12|N<<6|Q:(w&7)<<18|N<<12|Q<<6|t[i++]&63,w<65536)_+=String.fromCharCode(w);else{var V=w-65536;_+=String.fromCharCode(55296|V>>10,56320|V&1023)}}return _},I=(t,i)=>t?pt(W,t,i):"",dt=(t,i,p,f)=>j(`Assertion failed: ${I(t)}, at: `+[i?I(i):"unknown filename",p,f?I(f):"unknown function"]),yt=()=>2147483648,wt=(t,i)=>Math.ceil(t/i)*i,bt=t=>{var i=(t-E.buffer.byteLength+65535)/65536|0;try{return E.grow(i),L(),1}catch{}},gt=t=>{var i=W.length;t>>>=0;var p=yt();if(t>p)return!1;for(var f=1;f<=4;f*=2){var d=i*(1+.2/f);if(d=Math.min(d,t+100663296),bt(Math.min(p,wt(Math.max(t,d),65536))))return!0}return!1};e.wasmBinary&&(y=e.wasmBinary);function At(t){e._gtcrn_create=t.e,e._free=t.f,e._gtcrn_destroy=t.g,e._gtcrn_model_run=t.h,e._gtcrn_process=t.i,e._gtcrn_process_48k=t.j,e._malloc=t.k}var vt={a:dt,b:gt},F=await mt();function D(){if(v>0){P=D;return}if(v>0){P=D;return}function t(){e.calledRun=!0,!g&&(ot(),H?.(e))}t()}return D(),r=G?e:new Promise((t,i)=>{H=t,O=i}),r}),Et=(s,r,e)=>{let o=new xt(s,{sampleRate:r===48e3?rt:et}),n=o.frameSize,a=n/e;if(n%e!==0)throw Error(`GTCRN frame size must be divisible by bufferSize. (was ${n}/${e}).`);let c=new Float32Array(n),h=new Float32Array(n),l=0,m=a-1;return{process:(b,y)=>{if(c.set(b,l*e),l===a-1)h.set(o.process(c)),y.set(h.subarray(0,e)),m=1%a;else{let g=m*e;y.set(h.subarray(g,g+e)),m=(m+1)%a}l=(l+1)%a},destroy:()=>{o.destroy()}}},Ct=(s,{bufferSize:r,maxChannels:e,sampleRate:o})=>{if(r!==128)throw Error(`bufferSize must be 128. (was ${r}).`);if(o!==16e3&&o!==48e3)throw Error(`GTCRN supports only ${et}Hz and ${rt}Hz. (was ${o}Hz).`);let n=Array.from({length:e},()=>Et(s,o,r));return{process:(a,c)=>{let h=Math.min(a.length,e);for(let l=0;l<h;l++)n[l].process(a[l],c[l])},destroy:()=>{for(let a of n)a.destroy()}}},Tt=class extends AudioWorkletProcessor{constructor(s){super(),this.destroyed=!1,this.port.addEventListener("message",r=>{r.data==="destroy"&&this.destroy()}),(async()=>{let r=await Bt({locateFile:e=>e,wasmBinary:s.processorOptions.wasmBinary});this.processor=Ct(r,{bufferSize:128,maxChannels:s.processorOptions.maxChannels,sampleRate}),this.destroyed&&this.destroy()})()}process(s,r,e){return!this.destroyed&&(s.length===0||!s[0]||s[0]?.length===0||!this.processor||this.processor.process(s[0],r[0]),!0)}destroy(){this.destroyed=!0,this.processor?.destroy(),this.processor=void 0}};registerProcessor("@sapphi-red/web-noise-suppressor/gtcrn",Tt);var A=128,st=u/10,zt=16*A,kt=20/u,B=class{gain=1;#t;#e;#a=new z(A);#i=new Float32Array(A);#r=new Float32Array(A);#s=new Float32Array(A);#o=!1;#n=0;#l=0;#c=1;constructor(r,e){this.#t=new U({processorOptions:{wasmBinary:r,maxChannels:1}}),this.#e=e}started(){return this.#o?!0:(this.#t.process([[this.#i.fill(1e-5)]],[[this.#r]]),this.#o=this.#r.some(Boolean),this.#o&&this.#e(0),this.#o)}process(r){for(let e=0;e<r.length;e++){let o=this.#n++%A;this.#l=r[e]===0?this.#l+1:0,this.#i[o]=r[e],r[e]=this.#s[o]*(this.#c+=(this.gain-this.#c)*kt),o===A-1&&this.#h()}}#h(){this.#l>st?this.#s.fill(0):(this.#t.process([[this.#i]],[[this.#r]]),this.#a.process(this.#i,this.#r,this.#s)),this.#n%zt===0&&this.#a.missing<st&&this.#e(1e3*this.#n/u)}};function Wt(s){class r extends s{#t;#e=!1;constructor(){super(),this.port.onmessage=({data:{model:o,gain:n,close:a}})=>{o&&(this.#t=new B(o,c=>this.port.postMessage(c))),n&&this.#t&&(this.#t.gain=n),a&&(this.#e=!0)}}process(o,n){let a=n[0]?.[0];return a?.fill(0).set(o[0]?.[0]??[]),a&&this.#t?.started()&&this.#t.process(a),!this.#e}}k.register?.("noise-filter",r)}function It(){let s,r,e=n=>{let{numberOfFrames:a,sampleRate:c,timestamp:h}=n,l=new Float32Array(a);if(n.copyTo(l,{planeIndex:0,format:"f32-planar"}),n.close(),c===u)return s.process(l),r.write(new AudioData({format:"f32-planar",numberOfChannels:1,numberOfFrames:a,sampleRate:c,timestamp:h,data:l}))},o=()=>s.started()||setTimeout(o,5);onmessage=({data:{model:n,gain:a,readable:c,writable:h}})=>{h&&(r=h.getWriter()),a&&(s.gain=a),c?.pipeTo(new WritableStream({write:e})).catch(()=>{}),n&&(s=new B(n,l=>postMessage(l)),o())}}k.Base?Wt(k.Base):It();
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
