import{g as a,h as b}from"./chunk-CK6F54QZ.js";import"./chunk-QSZSMYP4.js";export{b as Graph,a as pollMs};
