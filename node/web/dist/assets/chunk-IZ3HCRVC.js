function i(r,t){return new Promise(o=>{let e=()=>{clearTimeout(n),t.removeEventListener("abort",e),o()},n=setTimeout(e,r);t.addEventListener("abort",e),t.aborted&&e()})}export{i as a};
