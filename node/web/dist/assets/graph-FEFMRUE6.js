import{g as a,h as b}from"./chunk-XRUFFLCH.js";import"./chunk-IDNEIR6P.js";export{b as Graph,a as pollMs};
