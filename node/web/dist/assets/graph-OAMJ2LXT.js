import{g as a,h as b}from"./chunk-3JBBJ2HE.js";import"./chunk-YQZJV3KV.js";export{b as Graph,a as pollMs};
