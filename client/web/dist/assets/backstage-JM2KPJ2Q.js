import{a,b,c}from"./chunk-YDDKK4QI.js";import"./chunk-M5OL7WW6.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
