import{g as a,h as b}from"./chunk-PAQVAGQD.js";import"./chunk-UXOB5IOD.js";export{b as Graph,a as pollMs};
