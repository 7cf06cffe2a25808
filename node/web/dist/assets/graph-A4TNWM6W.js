import{g as a,h as b}from"./chunk-OGEWWXPT.js";import"./chunk-AVRB36PD.js";export{b as Graph,a as pollMs};
