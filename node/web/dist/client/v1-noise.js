function V(s,o,t,r,a){let i=1+s/o+s*s,c=2*(s*s-1),h=1-s/o+s*s,l=new Float64Array(2);return p=>{let d=p+1e-20,f=(t*d+l[0])/i;return l[0]=r*d-c*f+l[1],l[1]=a*d-h*f,f}}function z(s,o,t){return V(Math.tan(Math.PI*s/t),o,1,-2,1)}function X(s,o,t){let r=Math.tan(Math.PI*s/t);return V(r,o,r*r,2*r*r,r*r)}var m=48e3,Y=1530,Ft=7700,A=24,[J,Pt]=[26,20],[_t,xt,K]=[.5,3,.006],S=1e-12,Mt=Float64Array.from({length:2*A},(s,o)=>{let[t,r]=[o-A,2*Ft/m];return t===0?1-r:-(Math.sin(Math.PI*r*t)/(Math.PI*t))*Math.cos(Math.PI*t/(2*A))**2}),k=class{missing=0;#t;#e=[z(200,Math.SQRT1_2,m),X(4e3,Math.SQRT1_2,m)];#a=[Z(),Z()];#n={noise:0,speech:0,topBefore:0,topAfter:0};#r;#o=0;#s=0;constructor(o){this.#t=new Float64Array(A+Y+o),this.#r=new Float32Array(o)}process(o,t,r){this.#i(o,r);let a=tt(r),i=tt(t);if(!(i>0&&i<4)){a>S&&(this.missing+=r.length);return}this.missing=0;let c=this.#o,h=this.#s;a>S&&this.#l(r,t,i);for(let l=0;l<r.length;l++){let p=(l+1)/r.length,d=t[l]+this.#r[l]*(h+p*(this.#s-h));r[l]+=(d-r[l])*(c+p*(this.#o-c))}}#i(o,t){let r=this.#t;r.copyWithin(0,o.length).set(o,A+Y),t.set(r.subarray(A,A+t.length)),Rt(r,Mt,this.#r)}#l(o,t,r){let a=this.#n;for(let c=0;c<o.length;c++){let h=o[c]-this.#r[c];a.noise+=(this.#e[0](this.#e[1](h-t[c]))**2-a.noise)/(_t*m),a.topBefore+=(this.#a[0](h)**2-a.topBefore)/(K*m),a.topAfter+=(this.#a[1](t[c])**2-a.topAfter)/(K*m)}r>a.speech/30&&(a.speech+=(r-a.speech)*o.length/(xt*m));let i=10*Math.log10((a.speech+S)/(a.noise+S));this.#o=Math.max(0,Math.min(1,(J-i)/(J-Pt))),this.#s=Math.min(1,a.topAfter/(a.topBefore+S))}};function Rt(s,o,t){for(let r=0;r<t.length;r+=4){let a=s[r],i=s[r+1],c=s[r+2],h=0,l=0,p=0,d=0;for(let f=0;f<o.length;f++){let g=o[f],P=s[r+f+3];h+=g*a,l+=g*i,p+=g*c,d+=g*P,a=i,i=c,c=P}t[r]=h,t[r+1]=l,t[r+2]=p,t[r+3]=d}}function Z(){let[s,o]=[z(4500,.54,m),z(4500,1.31,m)];return t=>o(s(t))}function tt(s){let o=0;for(let t=0;t<s.length;t++)o+=s[t]*s[t];return o/s.length}var F=globalThis,B={rate:F.sampleRate,Base:F.AudioWorkletProcessor,register:F.registerProcessor?.bind(F)},O;Object.defineProperty(F,"sampleRate",{value:m});Object.assign(F,{registerProcessor:(s,o)=>O=o,AudioWorkletProcessor:class{port={addEventListener:()=>{}}}});var E=Float32Array.BYTES_PER_ELEMENT,et=16e3,rt=48e3,St=class{constructor(s,o={}){if(this.module=s,this.sampleRate=o.sampleRate??16e3,this.sampleRate!==16e3&&this.sampleRate!==48e3)throw Error(`Unsupported sample rate: ${String(this.sampleRate)}.`);if(this.frameSize=this.sampleRate===48e3?768:256,this.processNative=this.sampleRate===48e3?s._gtcrn_process_48k:s._gtcrn_process,this.state=s._gtcrn_create(),!this.state)throw Error("Failed to create GTCRN state.");if(this.inPtr=s._malloc(this.frameSize*E),this.outPtr=s._malloc(this.frameSize*E),!this.inPtr||!this.outPtr)throw this.destroy(),Error("Failed to allocate frame buffers.")}process(s){if(!this.state)throw Error("GtcrnProcessor is destroyed.");if(s.length!==this.frameSize)throw Error(`frame must have exactly ${this.frameSize} samples at ${this.sampleRate} Hz.`);return this.module.HEAPF32.set(s,this.inPtr/E),this.processNative(this.state,this.inPtr,this.outPtr),this.module.HEAPF32.slice(this.outPtr/E,this.outPtr/E+this.frameSize)}destroy(){this.inPtr&&this.module._free(this.inPtr),this.outPtr&&this.module._free(this.outPtr),this.state&&this.module._gtcrn_destroy(this.state),this.inPtr=this.outPtr=this.state=0}},Bt=(async function(s={}){var o,t=s,r=!0,a=typeof WorkerGlobalScope<"u";typeof process=="object"&&process.versions?.node&&process.type;var i=import.meta.url,c="";function h(e){return c+e}var l,p;if(r||a){try{c=new URL(".",i).href}catch{}a&&(p=e=>{var n=new XMLHttpRequest;return n.open("GET",e,!1),n.responseType="arraybuffer",n.send(null),new Uint8Array(n.response)}),l=async e=>{var n=await fetch(e,{credentials:"same-origin"});if(n.ok)return n.arrayBuffer();throw Error(n.status+" : "+n.url)}}console.log.bind(console);var d=console.error.bind(console),f,g=!1,P,U,C,I,H=!1;function G(){var e=C.buffer;new Int8Array(e),new Int16Array(e),I=new Uint8Array(e),new Uint16Array(e),new Int32Array(e),new Uint32Array(e),t.HEAPF32=new Float32Array(e),new Float64Array(e),new BigInt64Array(e),new BigUint64Array(e)}function ot(){H=!0,M.d()}var _=0,x=null;function nt(e){_++}function at(e){if(_--,_==0&&x){var n=x;x=null,n()}}function L(e){e="Aborted("+e+")",d(e),g=!0,e+=". Build with -sASSERTIONS for more info.";var n=new WebAssembly.RuntimeError(e);throw U?.(n),n}var W;function it(){return t.locateFile?h("gtcrn.wasm"):new URL("gtcrn.wasm",import.meta.url).href}function lt(e){if(e==W&&f)return new Uint8Array(f);if(p)return p(e);throw"both async and sync fetching of the wasm failed"}async function ct(e){if(!f)try{var n=await l(e);return new Uint8Array(n)}catch{}return lt(e)}async function ht(e,n){try{var y=await ct(e);return await WebAssembly.instantiate(y,n)}catch(u){d(`failed to asynchronously prepare wasm: ${u}`),L(u)}}async function ft(e,n,y){if(!e&&typeof WebAssembly.instantiateStreaming=="function")try{var u=fetch(n,{credentials:"same-origin"});return await WebAssembly.instantiateStreaming(u,y)}catch(w){d(`wasm streaming compile failed: ${w}`),d("falling back to ArrayBuffer instantiation")}return ht(n,y)}function ut(){return{a:vt}}async function mt(){function e(u,w){return M=u.exports,C=M.c,G(),At(M),at("wasm-instantiate"),M}nt("wasm-instantiate");function n(u){return e(u.instance)}var y=ut();return W??(W=it()),n(await ft(f,W,y))}var j=typeof TextDecoder<"u"?new TextDecoder:void 0,pt=(e,n=0,y=NaN)=>{for(var u=n+y,w=n;e[w]&&!(w>=u);)++w;if(w-n>16&&e.buffer&&j)return j.decode(e.subarray(n,w));for(var R="";n<w;){var b=e[n++];if(!(b&128)){R+=String.fromCharCode(b);continue}var $=e[n++]&63;if((b&224)==192){R+=String.fromCharCode((b&31)<<6|$);continue}var q=e[n++]&63;if(b=(b&240)==224?(b&15)<<12|$<<6|q:(b&7)<<18|$<<12|q<<6|e[n++]&63,b<65536)R+=String.fromCharCode(b);else{var Q=b-65536;R+=String.fromCharCode(55296|Q>>10,56320|Q&1023)}}return R},D=(e,n)=>e?pt(I,e,n):"",dt=(e,n,y,u)=>L(`Assertion failed: ${D(e)}, at: `+[n?D(n):"unknown filename",y,u?D(u):"unknown function"]),yt=()=>2147483648,wt=(e,n)=>Math.ceil(e/n)*n,bt=e=>{var n=(e-C.buffer.byteLength+65535)/65536|0;try{return C.grow(n),G(),1}catch{}},gt=e=>{var n=I.length;e>>>=0;var y=yt();if(e>y)return!1;for(var u=1;u<=4;u*=2){var w=n*(1+.2/u);if(w=Math.min(w,e+100663296),bt(Math.min(y,wt(Math.max(e,w),65536))))return!0}return!1};t.wasmBinary&&(f=t.wasmBinary);function At(e){t._gtcrn_create=e.e,t._free=e.f,t._gtcrn_destroy=e.g,t._gtcrn_model_run=e.h,t._gtcrn_process=e.i,t._gtcrn_process_48k=e.j,t._malloc=e.k}var vt={a:dt,b:gt},M=await mt();function N(){if(_>0){x=N;return}if(_>0){x=N;return}function e(){t.calledRun=!0,!g&&(ot(),P?.(t))}e()}return N(),o=H?t:new Promise((e,n)=>{P=e,U=n}),o}),Et=(s,o,t)=>{let r=new St(s,{sampleRate:o===48e3?rt:et}),a=r.frameSize,i=a/t;if(a%t!==0)throw Error(`GTCRN frame size must be divisible by bufferSize. (was ${a}/${t}).`);let c=new Float32Array(a),h=new Float32Array(a),l=0,p=i-1;return{process:(d,f)=>{if(c.set(d,l*t),l===i-1)h.set(r.process(c)),f.set(h.subarray(0,t)),p=1%i;else{let g=p*t;f.set(h.subarray(g,g+t)),p=(p+1)%i}l=(l+1)%i},destroy:()=>{r.destroy()}}},Tt=(s,{bufferSize:o,maxChannels:t,sampleRate:r})=>{if(o!==128)throw Error(`bufferSize must be 128. (was ${o}).`);if(r!==16e3&&r!==48e3)throw Error(`GTCRN supports only ${et}Hz and ${rt}Hz. (was ${r}Hz).`);let a=Array.from({length:t},()=>Et(s,r,o));return{process:(i,c)=>{let h=Math.min(i.length,t);for(let l=0;l<h;l++)a[l].process(i[l],c[l])},destroy:()=>{for(let i of a)i.destroy()}}},Ct=class extends AudioWorkletProcessor{constructor(s){super(),this.destroyed=!1,this.port.addEventListener("message",o=>{o.data==="destroy"&&this.destroy()}),(async()=>{let o=await Bt({locateFile:t=>t,wasmBinary:s.processorOptions.wasmBinary});this.processor=Tt(o,{bufferSize:128,maxChannels:s.processorOptions.maxChannels,sampleRate}),this.destroyed&&this.destroy()})()}process(s,o,t){return!this.destroyed&&(s.length===0||!s[0]||s[0]?.length===0||!this.processor||this.processor.process(s[0],o[0]),!0)}destroy(){this.destroyed=!0,this.processor?.destroy(),this.processor=void 0}};registerProcessor("@sapphi-red/web-noise-suppressor/gtcrn",Ct);var v=128,st=m/10,Wt=16*v,zt=20/m,T=class{gain=1;#t;#e;#a=new k(v);#n=new Float32Array(v);#r=new Float32Array(v);#o=new Float32Array(v);#s=!1;#i=0;#l=0;#c=1;constructor(o,t){this.#t=new O({processorOptions:{wasmBinary:o,maxChannels:1}}),this.#e=t}started(){return this.#s?!0:(this.#t.process([[this.#n.fill(1e-5)]],[[this.#r]]),this.#s=this.#r.some(Boolean),this.#s&&this.#e(0),this.#s)}process(o){for(let t=0;t<o.length;t++){let r=this.#i++%v;this.#l=o[t]===0?this.#l+1:0,this.#n[r]=o[t],o[t]=this.#o[r]*(this.#c+=(this.gain-this.#c)*zt),r===v-1&&this.#h()}}#h(){this.#l>st?this.#o.fill(0):(this.#t.process([[this.#n]],[[this.#r]]),this.#a.process(this.#n,this.#r,this.#o)),this.#i%Wt===0&&this.#a.missing<st&&this.#e(this.#i)}};function kt(s){class o extends s{#t;#e=!1;constructor(){super(),this.port.onmessage=({data:{model:r,gain:a,close:i}})=>{r&&(this.#t=new T(r,c=>this.port.postMessage(1e3*c/B.rate))),a&&this.#t&&(this.#t.gain=a),i&&(this.#e=!0)}}process(r,a){let i=a[0]?.[0];return i?.fill(0).set(r[0]?.[0]??[]),i&&this.#t?.started()&&this.#t.process(i),!this.#e}}B.register?.("noise-filter",o)}function It(){let s,o,t=a=>{let{numberOfFrames:i,sampleRate:c,timestamp:h}=a,l=new Float32Array(i);if(a.copyTo(l,{planeIndex:0,format:"f32-planar"}),a.close(),c===m)return s.process(l),o.write(new AudioData({format:"f32-planar",numberOfChannels:1,numberOfFrames:i,sampleRate:c,timestamp:h,data:l}))},r=()=>s.started()||setTimeout(r,5);onmessage=({data:{model:a,gain:i,readable:c,writable:h}})=>{h&&(o=h.getWriter()),i&&(s.gain=i),c?.pipeTo(new WritableStream({write:t})).catch(()=>{}),a&&(s=new T(a,l=>postMessage(1e3*l/m)),r())}}B.Base?kt(B.Base):It();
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
