import{g as a,h as b}from"./chunk-6VSCQG5U.js";import"./chunk-Z3WYXFVV.js";export{b as Graph,a as pollMs};
