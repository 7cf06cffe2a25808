import{g as a,h as b}from"./chunk-MXBCAV3Y.js";import"./chunk-R3TUWWBN.js";export{b as Graph,a as pollMs};
